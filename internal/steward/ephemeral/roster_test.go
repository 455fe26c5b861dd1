package ephemeral_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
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
			onKubernetes(t, replicas, func(w *workload, pods []*testbed.Member) {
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

// Goal: pods from before Veche, unscheduled ones and ended ones do not delay a first start. A silent one with the label does.
func TestRoster_FirstStartNeedsTheLabelledPods(t *testing.T) {
	onKubernetes(t, 0, func(w *workload, _ []*testbed.Member) {
		w.create(testbed.Pod{Unlabelled: true, Template: "old"})
		w.create(testbed.Pod{Unscheduled: true})
		w.k.EndPod(w.create(testbed.Pod{}))
		slow, first := w.create(testbed.Pod{}), w.create(testbed.Pod{})
		w.start(first).MustLog("WARN", slow.Name, "--force", "second master")
		w.foundsNothing(time.Minute)
		w.electsWithin(w.start(slow), 0, time.Second)
	})
}

// Goal: after a kill of all, a majority begins again once the TTL has passed. An evicted pod counts as gone.
func TestRoster_AllKilled(t *testing.T) {
	onKubernetes(t, 3, func(w *workload, pods []*testbed.Member) {
		for _, evidence := range []func(*testbed.Member){(*testbed.Member).Start, w.k.EndPod} {
			for _, m := range pods {
				m.Kill()
			}
			pods[0].Start()
			w.foundsNothing(2 * time.Second)
			evidence(pods[1])
			w.electsWithin(pods[0], usualWait, 3500*time.Millisecond)
			if pods[1].Runs() {
				pods[2].Start()
				w.settle(pods...)
			}
		}
	})
}

// Goal: two replicas keep their cluster through short pauses, and through a split while they could not found another. Either survives the other.
func TestRoster_TwoReplicas(t *testing.T) {
	for lost := range 2 {
		onKubernetes(t, 2, func(w *workload, pods []*testbed.Member) {
			pods[lost].Pause()
			w.foundsNothing(1700 * time.Millisecond)
			pods[lost].Resume()
			w.foundsNothing(3 * time.Second)
			w.k.Down()
			pods[0].Cut(pods[1])
			w.Pass(10 * time.Second)
			w.Heal()
			w.AwaitReady(pods...)
			w.k.Heal()
			w.foundsNothing(3 * time.Second)
			pods[0].MustHave("kept", "yes")

			w.lose(pods[lost])
			w.electsWithin(pods[1-lost], usualWait, 5500*time.Millisecond)
			w.Heal()
			w.settle(pods...)
		})
	}
}

// Goal: one of two replicas whose disk hangs does not leave the other without a master.
func TestRoster_TwoReplicasAndAHungDisk(t *testing.T) {
	testenv.Long(t)
	for hung := range 2 {
		onKubernetes(t, 2, func(w *workload, pods []*testbed.Member) {
			pods[hung].HangDisk()
			w.electsWithin(pods[1-hung], 0, 30*time.Second)
			pods[hung].HealDisk()
			w.settle(pods...)
		})
	}
}

// Goal: a voter that is cut off from a majority keeps its data, and a newcomer believes a pod's answer more than its deletion.
func TestRoster_SilenceAndForce(t *testing.T) {
	onKubernetes(t, 3, func(w *workload, pods []*testbed.Member) {
		w.lose(pods[1])
		w.lose(pods[2])
		w.foundsNothing(20 * time.Second)
		pods[0].App().AwaitUnready(pods[1].Name, pods[2].Name, "--force")
		pods[2].Kill()
		w.Heal()
		w.AwaitReady(pods[:2]...)
		for _, m := range pods {
			w.k.DeletePod(m)
		}
		next := w.start(w.create(testbed.Pod{}))
		w.foundsNothing(5 * time.Second)
		next.MustHave("kept", "yes")
		pods[0].Kill()
		w.electsWithin(next, usualWait, 6*time.Second)
	})
}

// Goal: a leader writes a reset roster again, and nothing is founded beside a cluster that cannot. A founder on a blank roster
// waits for the longest TTL if a steward has run in its pod before, or if it has seen a silent pod vanish.
func TestRoster_Reset(t *testing.T) {
	onKubernetes(t, 1, func(w *workload, pods []*testbed.Member) {
		first, before := pods[0], w.k.Roster()
		w.k.Reset()
		w.awaitRoster(func(r roster.Roster) bool { return r.Epoch == before.Epoch && r.TTL == before.TTL })

		first.Kill()
		w.k.Recreate()
		first.Start()
		w.electsWithin(first, longestWait, longestWait+time.Second)

		second := w.create(testbed.Pod{})
		w.lose(first)
		w.Pass(time.Second)
		w.k.Reset()
		w.start(second)
		w.foundsNothing(5 * time.Second)
		w.electsWithin(first, 0, time.Second)
		first.Kill()
		w.k.DeletePod(first)
		w.electsWithin(second, longestWait, longestWait+3*time.Second)
	})
}

// Goal: a longer lease is granted only once the roster has it, and the next founder waits for it, even after a clean stop.
func TestRoster_RecordsTheTTL(t *testing.T) {
	onKubernetes(t, 1, func(w *workload, pods []*testbed.Member) {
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

// Goal: without the API server, three replicas serve and survive a crash. Only the roster changes the voters.
func TestRoster_Outage(t *testing.T) {
	onKubernetes(t, 4, func(w *workload, pods []*testbed.Member) {
		voters := w.voters(pods)
		_, err := pb.NewClusterClient(voters[0].Conn()).MemberRemove(w.Context(), &pb.MemberRemoveRequest{ID: uint64(w.k.Roster().Voters[0].ID)})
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
	})
}

// Goal: a leader that alone cannot reach the API server lets another voter lead, which then keeps the roster.
func TestRoster_LeaderWithoutKubernetes(t *testing.T) {
	onKubernetes(t, 3, func(w *workload, _ []*testbed.Member) {
		leader, before := w.Leader(), w.k.Roster()
		w.k.Cut(leader)
		leader.MustLog("to a voter that can read the roster")
		w.awaitRoster(func(r roster.Roster) bool { return r.Epoch == before.Epoch && r.Term > before.Term })
	})
}

// Goal: a founder that gets no answer to its write reads the result, and goes on.
func TestRoster_LostAnswer(t *testing.T) {
	onKubernetes(t, 0, func(w *workload, _ []*testbed.Member) {
		w.k.LoseAnswers()
		m := w.start(w.create(testbed.Pod{}))
		w.awaitRoster(func(r roster.Roster) bool { return !r.Blank() })
		w.foundsNothing(6 * time.Second)
		w.electsWithin(m, 0, time.Second)
	})
}

// Goal: a missing label, Lease or right is named with its YAML, and the candidate goes on once that is mended.
func TestRoster_NamesWhatIsMissing(t *testing.T) {
	onKubernetes(t, 0, func(w *workload, _ []*testbed.Member) {
		w.k.DeleteLease()
		w.k.Forbid("list", "pods")
		m := w.start(w.create(testbed.Pod{Unlabelled: true}))
		m.MustLog("ERROR", "labels: {veche/lease:")
		w.k.ChangePod(m, testbed.Pod{})
		m.MustLog("kind: Lease")
		w.k.Recreate()
		m.MustLog("may not list pods", "kind: RoleBinding")
		w.k.Heal()
		w.electsWithin(m, 0, 2*time.Second)
	})
}

// Goal: a last voter waits for a pod that Kubernetes is starting, even if that is created late and some requests fail.
// It does not wait long for one that finds no machine, or has another secret.
func TestRoster_LastVoterWaitsForAPod(t *testing.T) {
	onKubernetes(t, 1, func(w *workload, pods []*testbed.Member) {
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
