package ephemeral_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
	"veche/internal/sys/secret"
)

// A founder waits that long for the default TTL, and for the longest.
const usualWait, longestWait = 2500 * time.Millisecond, 12500 * time.Millisecond

// Goal: any number of replicas start at once, keep their values through a deploy, and wake from zero without a wait.
func TestRoster_StartsDeploysAndWakes(t *testing.T) {
	for _, replicas := range testenv.Rows([]int{3, 1, 2, 6}) {
		t.Run(fmt.Sprint(replicas), func(t *testing.T) {
			withWitness(t, replicas, func(w *workload, pods []*testbed.Member) {
				for i, old := range pods {
					pods[i] = w.start(w.create(testbed.Pod{Template: "v2"}))
					w.remove(old)
				}
				w.settle(pods...)
				pods[0].MustHave("kept", "yes")
				w.electsWithin(pods[0], 0, time.Second)
				began := time.Now()
				for _, m := range pods {
					w.k.TerminatePod(m)
				}
				for _, m := range pods {
					w.remove(m)
				}
				if took := time.Since(began); took > time.Duration(1+replicas)*time.Second {
					w.Errorf("the pods have taken %v to stop", took)
				}
				w.electsWithin(w.start(w.create(testbed.Pod{})), 0, time.Second)
			})
		})
	}
}

// Goal: one of two replicas whose disk hangs does not leave the other without a master.
func TestRoster_TwoReplicasAndAHungDisk(t *testing.T) {
	testenv.Long(t)
	for hung := range 2 {
		withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
			pods[hung].HangDisk()
			w.electsWithin(pods[1-hung], 0, 30*time.Second)
			pods[hung].HealDisk()
			w.settle(pods...)
		})
	}
}

// Goal: a longer lease is granted only once the roster has it, and the next founder waits for it, even after a clean stop.
func TestRoster_RecordsTheTTL(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		next := w.start(w.create(testbed.Pod{}), "--ttl=4s")
		w.electsWithin(next, 0, time.Second)
		w.settle(pods[0], next)
		w.k.Down()
		ctx, cancel := context.WithTimeout(w.Context(), time.Second)
		defer cancel()
		if _, err := pb.NewLeaseClient(next.Conn()).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 8}); err == nil {
			w.Fatal("a lease was granted that the roster does not allow")
		}
		next.Grant(4 * time.Second)
		w.k.Heal()
		next.Grant(8 * time.Second)
		w.remove(pods[0])
		w.remove(next)
		w.electsWithin(w.start(w.create(testbed.Pod{})), 10*time.Second, 11*time.Second)
	})
}

// Goal: a leader that alone cannot reach the API server lets another voter lead, which then keeps the roster.
func TestRoster_LeaderWithoutKubernetes(t *testing.T) {
	withWitness(t, 3, func(w *workload, _ []*testbed.Member) {
		leader, before := w.Leader(), w.k.Roster()
		w.k.Cut(leader)
		leader.MustLog("to a voter that can read the roster")
		w.awaitRoster(func(r roster.Roster) bool { return r.Epoch == before.Epoch && r.Term > before.Term })
	})
}

// Goal: a last voter waits for a pod that Kubernetes is starting, even if that is created late and some requests fail.
// It does not wait long for one that finds no machine, or has another secret.
func TestRoster_LastVoterWaitsForAPod(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		w.k.TerminatePod(pods[0])
		pods[0].Terminate()
		w.Pass(500 * time.Millisecond)
		next := w.create(testbed.Pod{})
		w.Pass(5 * time.Second)
		w.k.Down()
		w.Pass(10 * time.Second)
		w.k.Heal()
		w.settle(w.start(next))
		next.MustHave("kept", "yes")

		w.create(testbed.Pod{Unscheduled: true})
		other := filepath.Join(w.TempDir(), "secret")
		testenv.Check(w, os.WriteFile(other, []byte(secret.New()), 0o600))
		w.start(w.create(testbed.Pod{}), "--secret-file="+other)
		began := time.Now()
		if w.remove(next); time.Since(began) > 4*time.Second {
			w.Errorf("the last voter has waited for %v", time.Since(began))
		}
	})
}
