package ephemeral_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/rules/founding/roster"
)

// onPair runs a test for each of two replicas as the master, since one of them is also Raft's leader.
func onPair(t *testing.T, test func(j *jobs, master, standby *testbed.Member)) {
	for first := range 2 {
		t.Run(fmt.Sprint(first), func(t *testing.T) {
			withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
				j := w.work(pods[first], pods[1-first])
				w.Pass(time.Second)
				test(j, pods[first], pods[1-first])
			})
		})
	}
}

// Goal: the master keeps its term and the values while the standby is killed again and again, cut off, or lost.
func TestPair_OutlivesTheStandby(t *testing.T) {
	onPair(t, func(j *jobs, master, standby *testbed.Member) {
		for _, down := range []time.Duration{0, time.Second} {
			j.undisturbed(2500*time.Millisecond, func() { standby.Kill(); j.Pass(down); standby.Start() })
			j.settle(master, standby)
		}
		j.undisturbed(3*time.Second, func() { standby.Cut(master) })
		j.Heal()
		j.settle(master, standby)
		j.undisturbed(3*time.Second, func() { j.lose(standby) })
		master.MustLog("this voter goes on alone")
		master.MustHave("kept", "yes")
	})
}

// Goal: the standby follows a lost master within 4.5 s, with the values, but not before the master's term has ended.
func TestPair_OutlivesTheMaster(t *testing.T) {
	onPair(t, func(j *jobs, master, standby *testbed.Member) {
		master.Put("latest", "yes", 0)
		j.replacedWithin(2*time.Second, 4500*time.Millisecond, func() { j.lose(master) })
		standby.MustHave("latest", "yes")
		j.Heal()
		j.settle(master, standby)
		j.replacedWithin(0, 3500*time.Millisecond, standby.Kill)
		master.MustHave("latest", "yes")
	})
}

// Goal: a voter that does not know the outcome of its swap acknowledges nothing. Otherwise its partner could fill an
// erased record, and both would go on.
func TestPair_SwappingVoterIsFenced(t *testing.T) {
	withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
		leader, epoch := w.Leader(), w.k.Roster().Epoch
		other := w.Others(leader)[0]
		w.k.Cut(leader)
		w.k.DelayFor(other, 0, 4*time.Second)
		other.Cut(leader)
		w.awaitRoster(func(r roster.Roster) bool { return r.Epoch != epoch })
		w.Heal()
		w.k.Cut(leader)
		w.Pass(time.Second)
		for _, m := range pods {
			if within(w, m, put) == nil {
				w.Errorf("%s has written while the swap was under way", m)
			}
		}
		other.MustLog("this voter goes on alone")
		w.k.Heal()
		w.settle(pods...)
		leader.MustHave("kept", "yes")
	})
}

// Goal: on two machines a pair votes, so that the loss of the fuller one costs neither the values nor the timeout.
func TestPair_VotesOnTwoMachines(t *testing.T) {
	withWitness(t, 0, func(w *workload, _ []*testbed.Member) {
		var pods []*testbed.Member
		for _, machine := range []string{"a", "a", "b"} {
			pods = append(pods, w.start(w.create(testbed.Pod{Machine: machine})))
			w.AwaitReady(pods...)
		}
		j := w.work(pods...)
		w.awaitRoster(func(r roster.Roster) bool {
			return r.Next == nil && len(r.Voters) == 2 && len(w.voters(pods[2:])) == 1
		})
		pods[0].Put("kept", "yes", 0)
		j.replacedWithin(0, 4500*time.Millisecond, func() { pods[2].Cut(pods[:2]...); w.k.Cut(pods[:2]...) })
		pods[2].MustHave("kept", "yes")
		w.Heal()
		w.settle(append(pods, w.start(w.create(testbed.Pod{Machine: "c"})))...)
	})
}

// Goal: one of two replicas whose disk hangs does not leave the other without a master, or without the values.
func TestPair_OutlivesAHungDisk(t *testing.T) {
	for hung := range 2 {
		withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
			pods[hung].HangDisk()
			w.electsWithin(pods[1-hung], 0, 10*time.Second)
			pods[1-hung].MustHave("kept", "yes")
			pods[hung].HealDisk()
		})
	}
}

// Goal: a voter whose disk hangs unnoticed does not go on alone, even if it is the master's.
func TestPair_HungVoterDoesNotSwap(t *testing.T) {
	withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
		j := w.work(pods...)
		w.Pass(6 * time.Second)
		j.replacedWithin(0, 4500*time.Millisecond, func() { pods[0].HangDisk(); pods[0].Cut(pods[1]) })
		pods[1].MustHave("kept", "yes")
		pods[0].HealDisk()
	})
}

// Goal: one of two replicas whose disk is full leaves, once the store needs more than its reserve.
func TestPair_OutlivesAFullDisk(t *testing.T) {
	for full := range 2 {
		withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
			pods[full].FillDisk(0)
			w.Pass(3 * time.Second)
			for i := range 4 {
				pods[1-full].Put(fmt.Sprint("large", i), strings.Repeat("x", 1<<20), 0)
			}
			w.awaitRoster(func(r roster.Roster) bool { return len(r.All()) == 1 })
			w.electsWithin(pods[1-full], 0, 10*time.Second)
			pods[1-full].MustHave("kept", "yes")
			pods[full].App().AwaitUnready("a voter needs 48 MiB")
		})
	}
}

// Goal: the standby goes on with the values before it would found a cluster, even if the TTL is above the timeout.
func TestPair_LongTTLAndShortTimeout(t *testing.T) {
	withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
		j := w.work(pods...)
		w.Pass(time.Second)
		j.replacedWithin(10*time.Second, 14*time.Second, func() { w.lose(pods[0]) })
		pods[1].MustHave("kept", "yes")
	}, "--ttl=10s", "--witness-timeout=5s")
}
