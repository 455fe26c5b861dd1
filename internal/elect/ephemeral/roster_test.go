package ephemeral_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
	"veche/internal/sys/secret"
)

// usualWait is how long a founder waits for the default TTL.
const usualWait = 2500 * time.Millisecond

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

// Goal: a longer lease is granted only once the roster has it, and the next founder waits for it, even after a clean
// stop.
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
		ctx, cancel = context.WithTimeout(w.Context(), time.Second)
		defer cancel()
		_, err := pb.NewLeaseClient(next.Conn()).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 11})
		if !errors.Is(err, rpctypes.ErrGRPCLeaseTTLTooLarge) {
			w.Fatalf("the grant of a lease that no founder would wait for has returned %v", err)
		}
		w.remove(pods[0])
		w.remove(next)
		w.electsWithin(w.start(w.create(testbed.Pod{})), 10*time.Second, 11*time.Second)
	})
}

// Goal: a founder on a blank roster waits for a term if a steward has run in its pod before.
func TestRoster_RestartOnABlankLease(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		pods[0].Kill()
		w.k.Recreate()
		pods[0].Start()
		w.electsWithin(pods[0], usualWait, usualWait+time.Second)
	})
}

// Goal: without the API server, three replicas survive a crash. Only the roster changes the voters.
func TestRoster_Outage(t *testing.T) {
	withWitness(t, 4, func(w *workload, pods []*testbed.Member) {
		voters := w.voters(pods)
		removal := &pb.MemberRemoveRequest{ID: uint64(w.k.Roster().Voters[0].ID)}
		_, err := pb.NewClusterClient(voters[0].Conn()).MemberRemove(w.Context(), removal)
		if err == nil || !strings.Contains(err.Error(), "start or stop candidates") {
			w.Fatalf("a client has removed a member: %v", err)
		}
		w.k.Forbid("update", "leases")
		voters[0].Kill()
		w.Pass(5 * time.Second)
		w.k.Down()
		w.Pass(10 * time.Second)
		w.electsWithin(voters[1], 0, time.Second)
		members, err := pb.NewClusterClient(voters[1].Conn()).MemberList(w.Context(), &pb.MemberListRequest{})
		if err != nil || !strings.Contains(members.String(), voters[0].PeerAddr()) {
			w.Fatalf("the members have changed without a record: %v, %v", members, err)
		}
		w.k.Heal()
		w.settle(w.Others(voters[0])...)
	}, "--witness-timeout=1m")
}

// Goal: a founder that gets no answer to its write reads the result, and goes on.
func TestRoster_LostAnswer(t *testing.T) {
	withWitness(t, 0, func(w *workload, _ []*testbed.Member) {
		w.k.LoseAnswers()
		m := w.start(w.create(testbed.Pod{}))
		w.awaitRoster(func(r roster.Roster) bool { return !r.Blank() })
		w.k.Heal()
		w.foundsNothing(6 * time.Second)
		w.electsWithin(m, 0, time.Second)
	})
}

// Goal: a missing right is named with its YAML, and the candidate goes on once that is mended.
func TestRoster_NamesAMissingRight(t *testing.T) {
	withWitness(t, 0, func(w *workload, _ []*testbed.Member) {
		w.k.Forbid("create", "leases")
		m := w.start(w.create(testbed.Pod{}))
		m.MustLog("ERROR", "may not create", "kind: RoleBinding")
		w.k.Heal()
		w.electsWithin(m, 0, 2*time.Second)
	})
}

// Goal: a leader that alone cannot reach the API server lets another voter lead, which then keeps the roster.
func TestRoster_LeaderWithoutKubernetes(t *testing.T) {
	withWitness(t, 3, func(w *workload, _ []*testbed.Member) {
		leader, before := w.Leader(), w.k.Roster()
		w.k.Cut(leader)
		leader.MustLog("to a voter that reaches the API server")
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
