package ephemeral_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
)

// With the defaults, a founder waits out a cluster no sooner than after waitOutMin, counted from the fault.
const waitOutMin, waitOutMax = 13400 * time.Millisecond, 17 * time.Second

// Goal: candidates create the Lease, start at once, keep their values through a deploy, and wake from zero at once.
func TestWitness_StartsDeploysAndWakes(t *testing.T) {
	for _, replicas := range testenv.Rows([]int{2, 1, 3, 6}) {
		t.Run(fmt.Sprint(replicas), func(t *testing.T) {
			withWitness(t, replicas, func(w *workload, pods []*testbed.Member) {
				w.Until("a pod says that it holds the Lease object", func() bool {
					return slices.ContainsFunc(pods, func(m *testbed.Member) bool {
						return strings.Contains(m.Log(),
							"this candidate holds the Lease object, and renews it for the cluster")
					})
				})
				for i, old := range pods {
					pods[i] = w.start(w.create(testbed.Pod{Template: "v2"}))
					w.AwaitReady(pods[i])
					w.remove(old)
				}
				w.settle(pods...)
				pods[0].MustHave("kept", "yes")
				for _, m := range pods {
					w.k.TerminatePod(m)
				}
				for _, m := range pods {
					w.remove(m)
				}
				w.electsWithin(w.start(w.create(testbed.Pod{})), 0, time.Second)
			})
		})
	}
}

// Goal: a majority that is cut off stops by itself, so the third pod takes over, whatever is done to the
// others' objects.
func TestWitness_CutOffMajorityStops(t *testing.T) {
	withWitness(t, 3, func(w *workload, pods []*testbed.Member) {
		j := w.work(pods...)
		j.replacedWithin(waitOutMin, waitOutMax, func() {
			pods[2].Cut(pods[:2]...)
			w.k.Cut(pods[:2]...)
			w.k.DeletePod(pods[0])
			w.k.DeletePod(pods[1])
			pods[2].MustLog("holds the Lease object", "bootstraps a new cluster in")
		})
		pods[0].MustLog("the Lease object was not renewed in time")
	})
}

// Goal: a member without cover neither writes, renews nor reads, and does so again once the witness is back.
func TestWitness_NothingWithoutCover(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		withWitness(t, replicas, func(w *workload, pods []*testbed.Member) {
			lease := pods[0].Grant(2 * time.Second)
			w.k.Down()
			for range 22 {
				w.Pass(time.Second / 2)
				_ = within(w, pods[0], renew(int64(lease)))
			}
			for _, m := range pods {
				for name, try := range map[string]request{"put": put, "get": get, "renewal": renew(int64(lease))} {
					if within(w, m, try) == nil {
						w.Errorf("%s has served a %s without cover", m, name)
					}
				}
			}
			pods[0].App().AwaitUnready("not renewed in time")
			w.k.Heal()
			w.electsWithin(pods[0], 0, time.Second)
			w.foundsNothing(5 * time.Second)
			pods[0].MustHave("kept", "yes")
		})
	}
}

type request func(context.Context, *testbed.Member) error

func within(w *workload, m *testbed.Member, try request) error {
	ctx, cancel := context.WithTimeout(w.Context(), 100*time.Millisecond)
	defer cancel()
	return try(ctx, m)
}

func put(ctx context.Context, m *testbed.Member) error {
	_, err := pb.NewKVClient(m.Conn()).Put(ctx, &pb.PutRequest{Key: []byte("k")})
	return err
}

func get(ctx context.Context, m *testbed.Member) error {
	_, err := pb.NewKVClient(m.Conn()).Range(ctx, &pb.RangeRequest{Key: []byte("k")})
	return err
}

func renew(lease int64) request {
	return func(ctx context.Context, m *testbed.Member) error {
		stream, err := pb.NewLeaseClient(m.Conn()).LeaseKeepAlive(ctx)
		if err == nil {
			_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}) // Recv has the error
			_, err = stream.Recv()
		}
		return err
	}
}

// Goal: a term outlasts an outage of 9 s, whether connections are refused or packets are lost, and a longer one if the
// timeout is longer.
func TestWitness_TermOutlastsAnOutage(t *testing.T) {
	for _, replicas := range testenv.Rows([]int{3, 1, 2}) {
		withWitness(t, replicas, func(w *workload, pods []*testbed.Member) {
			j := w.work(pods...)
			for _, fault := range []func(){w.k.Down, func() { w.k.Cut(pods...) }} {
				j.undisturbed(3300*time.Millisecond, func() { fault(); w.Pass(9 * time.Second); w.k.Heal() })
			}
		})
	}
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		w.work(pods...).undisturbed(time.Second, func() { w.k.Down(); w.Pass(30 * time.Second); w.k.Heal() })
	}, "--witness-timeout=1m")
}

// Goal: values survive a long time in which the witness refuses writes, though every candidate sees one version stand.
func TestWitness_RefusedWritesLoseNoValues(t *testing.T) {
	withWitness(t, 4, func(w *workload, pods []*testbed.Member) {
		w.k.Forbid("update", "leases")
		w.Pass(20 * time.Second)
		w.k.Heal()
		w.settle(pods...)
		pods[0].MustHave("kept", "yes")
	})
}

// Goal: a leader that alone cannot reach the witness gives way before the cover ends.
func TestWitness_BlindLeaderGivesWay(t *testing.T) {
	withWitness(t, 3, func(w *workload, pods []*testbed.Member) {
		j := w.work(pods...)
		w.Pass(3 * time.Second)
		leader := w.Leader()
		j.undisturbed(14*time.Second, func() { w.k.Cut(leader) })
		leader.MustLog("to a voter that reaches the API server")
	})
}

// Goal: one replica is the master again soon after its restart, and a successor after the timeout. That needs no pods.
func TestWitness_OneReplicaWithTheLeastRights(t *testing.T) {
	withWitness(t, 0, func(w *workload, _ []*testbed.Member) {
		w.k.Forbid("get", "pods")
		w.k.Forbid("list", "pods")
		m := w.start(w.create(testbed.Pod{Unlabelled: true}))
		w.electsWithin(m, 14500*time.Millisecond, 16*time.Second)
		m.Kill()
		m.Start()
		w.electsWithin(m, usualWait, 3500*time.Millisecond)
		next := w.create(testbed.Pod{Unlabelled: true})
		w.lose(m)
		w.electsWithin(w.start(next), 14500*time.Millisecond, 16*time.Second)
	})
}

// Goal: pods that crash, or that never start, cost a healthy one only the timeout.
func TestWitness_PodsThatDoNotRun(t *testing.T) {
	withWitness(t, 3, func(w *workload, pods []*testbed.Member) {
		j := w.work(pods...)
		w.create(testbed.Pod{Template: "no image"})
		j.replacedWithin(waitOutMin, waitOutMax, func() { pods[0].Kill(); pods[1].Kill() })
	})
}

// Goal: candidates that cannot reach each other have one master after the other, and those that wait say so.
func TestWitness_PodsThatCannotMeet(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		j, other := w.work(pods...), w.create(testbed.Pod{})
		other.Cut(pods[0])
		j.undisturbed(15*time.Second, func() { j.add(w.start(other)) })
		other.MustLog("stands by", "p1 holds the Lease object", "no elections, values or groups")
		j.undisturbed(15*time.Second, func() {})
		other.MustLog("ERROR", "cannot reach the pod that holds", "at port 7")
		before := other.Log()
		if j.undisturbed(15*time.Second, func() {}); other.Log() != before || strings.Count(before, "ERROR") != 1 {
			w.Errorf("a candidate that stands by fills its log:\n%s", other.Log())
		}
		j.replacedWithin(waitOutMin, waitOutMax, func() { w.lose(pods[0]) })
	})
}

// Goal: a candidate with another token and the same witness does not keep a successor from founding a cluster.
func TestWitness_AnotherTokenBlocksNothing(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		next := w.start(w.create(testbed.Pod{Template: "v2"}), "--cluster-token=other")
		next.MustLog("--cluster-token", "bootstraps a new cluster in")
		w.k.Cut(w.start(w.create(testbed.Pod{})), pods[0])
		w.electsWithin(next, waitOutMin, waitOutMax)
	})
}

// Goal: a last voter that waits for a successor which cannot reach it does not keep that one from founding a cluster.
func TestWitness_LastVoterMakesWay(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		other := w.create(testbed.Pod{})
		other.Cut(pods[0])
		w.start(other)
		w.k.TerminatePod(pods[0])
		pods[0].Terminate()
		w.electsWithin(other, waitOutMin, waitOutMax)
	})
}

// Goal: a cluster whose disks hang keeps its master, and makes way once that is gone.
func TestWitness_HungClusterMakesWay(t *testing.T) {
	withWitness(t, 4, func(w *workload, pods []*testbed.Member) {
		voters := w.voters(pods)
		spare := pods[slices.IndexFunc(pods, func(m *testbed.Member) bool { return !slices.Contains(voters, m) })]
		j := w.work(voters[0], spare)
		w.Pass(3 * time.Second)
		j.undisturbed(13*time.Second, func() {
			for _, m := range voters {
				m.HangDisk()
			}
			_ = within(w, w.Leader(), put)
		})
		j.replacedWithin(0, 20*time.Second, func() { voters[0].App().Say("withdraw job") })
		for _, m := range voters {
			m.HealDisk()
		}
	})
}

// Goal: a covered leader fills an erased record again. A cluster that is cut off is waited out, although it is erased.
func TestWitness_ErasedRecord(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		j, epoch := w.work(pods...), w.k.Roster().Epoch
		for _, erase := range []func(){w.k.DeleteLease, w.k.Reset} {
			j.undisturbed(time.Second, func() {
				erase()
				w.awaitRoster(func(r roster.Roster) bool { return r.Epoch == epoch })
			})
		}
		next := w.create(testbed.Pod{})
		j.replacedWithin(14500*time.Millisecond, 16*time.Second, func() {
			w.lose(pods[0])
			w.k.DeleteLease()
			j.add(w.start(next))
		})
	})
}

// Goal: candidates that are served send no requests, and those that wait send no more than client-go's, which read
// every 3.2 s on average.
func TestWitness_WaitingCandidatesSpareTheServer(t *testing.T) {
	testenv.Long(t)
	const crowd = 60
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		for range crowd {
			m := w.create(testbed.Pod{})
			m.Cut(w.Others(m)...)
			pods = append(pods, m)
		}
		for _, m := range pods[1:] {
			w.start(m)
		}
		w.Pass(5 * time.Second)
		const span = 16 * time.Second
		all, lists := w.k.Requests(), w.k.Requests("list pods")
		w.foundsNothing(span)
		all, lists = w.k.Requests()-all, w.k.Requests("list pods")-lists
		if most := crowd*5 + 2*int(span/time.Second); all > most || lists > 0 || all < crowd {
			w.Errorf("%d candidates have sent %d requests, with %d lists; want at most %d", crowd, all, lists, most)
		}
	})
}

// Goal: a pod that crashes again and again, each time before its cluster serves, does not keep a healthy one waiting.
func TestWitness_CrashingFounderIsWaitedOut(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		pods[0].Kill()
		healthy := w.start(w.create(testbed.Pod{})).App().Work("job")
		for range 16 {
			pods[0].Start()
			w.Pass(time.Second)
			pods[0].Kill()
		}
		if w.Pass(time.Second); healthy.Running() == 0 {
			w.Errorf("there is no master, and the roster is %+v", w.k.Roster())
		}
	})
}

// Goal: a candidate that has seen the holder goes on waiting for it, although its pod and the Lease are deleted.
func TestWitness_ErasureEndsNoWait(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		j, next := w.work(pods...), w.create(testbed.Pod{})
		j.replacedWithin(14500*time.Millisecond, 22*time.Second, func() {
			w.lose(pods[0])
			w.k.DeletePod(pods[0])
			j.add(w.start(next)).MustLog("p1 holds the Lease object")
			w.k.DeleteLease()
		})
	})
}

// Goal: a candidate waits as long as another leader election on its Lease asks.
// Then it names its own holder where that one looks.
func TestWitness_SharesTheLeaseWithAnotherElection(t *testing.T) {
	withWitness(t, 0, func(w *workload, _ []*testbed.Member) {
		w.k.Recreate()
		w.k.Renew("old", 40)
		m := w.start(w.create(testbed.Pod{}))
		m.MustLog("another leader election", "old")
		w.k.Renew("old", 40)
		if w.electsWithin(m, 40*time.Second, 48*time.Second); w.k.Copy().Holder != m.Name {
			w.Errorf("the Lease has the holder %q", w.k.Copy().Holder)
		}
	})
}

// Goal: a founder whose claim succeeds after it has given that up does not wait for itself.
func TestWitness_LateClaimCostsNoTimeout(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		pods[0].Kill()
		held := w.k.HoldWrite(pods[0])
		pods[0].Start()
		held.Await()
		w.k.Cut(pods[0])
		w.Pass(11 * time.Second)
		held.Release()
		w.k.Heal()
		w.electsWithin(pods[0], usualWait, 8*time.Second)
	})
}

// Goal: after a rollback, a candidate waits for another election whose holder has the name of the last voter.
func TestWitness_SecondMoveFromAnotherElection(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		w.remove(pods[0])
		w.k.Renew(pods[0].Name, 15)
		w.electsWithin(w.start(w.create(testbed.Pod{})), 15*time.Second, 19*time.Second)
	})
}

// Goal: a cluster that can only read the witness makes way for a pod that can write it.
func TestWitness_RefusedLeaderMakesWay(t *testing.T) {
	for _, replicas := range testenv.Rows([]int{1, 3}) {
		withWitness(t, replicas, func(w *workload, pods []*testbed.Member) {
			j := w.work(pods...)
			j.replacedWithin(waitOutMin, waitOutMax, func() {
				w.k.ForbidWrites(pods...)
				j.add(w.start(w.create(testbed.Pod{})))
			})
		})
	}
}

// Goal: the leadership reaches the only voter that can write, whichever that is.
func TestWitness_RefusedLeadersTakeTurns(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 3, func(w *workload, pods []*testbed.Member) {
		for _, able := range pods {
			w.k.Heal()
			w.k.ForbidWrites(w.Others(able)...)
			w.awaitRoster(func(r roster.Roster) bool { return r.Holder == able.Name })
			able.MustHave("kept", "yes")
		}
	})
}

// Goal: pods that all return at new addresses find each other, and so need not wait out their own cluster.
func TestWitness_RebootCostsNoTimeout(t *testing.T) {
	for _, replicas := range testenv.Rows([]int{2, 3}) {
		withWitness(t, replicas, func(w *workload, pods []*testbed.Member) {
			killAll(pods)
			for _, m := range pods {
				w.k.Readdress(m)
				w.start(m)
			}
			w.electsWithin(pods[0], usualWait, 6*time.Second)
		}, "--witness-timeout=10m")
	}
}
