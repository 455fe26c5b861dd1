package ephemeral_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

const goesOn = "the deploy may go on"

// deployed reports whether /deployz passes.
func (w *workload) deployed(m *testbed.Member) bool {
	w.Helper()
	passes := func(method string) bool { return strings.HasPrefix(w.probe(method, m.PeerAddr(), "/deployz"), "200 ") }
	return passes(http.MethodGet) && passes(http.MethodHead)
}

// awaitDeployed waits until /deployz passes, and checks that the log has said why, once.
func (w *workload) awaitDeployed(m *testbed.Member, why ...string) {
	w.Helper()
	w.Until(m.Name+" lets its deploy go on", func() bool { return w.deployed(m) })
	if m.MustLog(append(why, goesOn)...); strings.Count(m.Log(), goesOn) != 1 {
		w.Errorf("%s repeats that %s", m, goesOn)
	}
}

// Goal: a deploy waits for a pod that has yet to reach the cluster, and a lost majority costs no traffic.
// Nor does a deploy wait for the cluster that is gone.
func TestDeploy_ProtectsACluster(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 3, func(w *workload, pods []*testbed.Member) {
		late := w.create(testbed.Pod{})
		late.Cut(pods...)
		w.start(late)
		if w.Pass(10 * time.Second); w.deployed(late) {
			w.Error("it passes, although it cannot take a vote")
		}
		w.Heal()
		w.awaitDeployed(late, "INFO", "can take a vote")

		killAll(pods)
		if late.App().AwaitUnready(pods[0].PeerAddr()); !w.deployed(late) {
			w.Error("it has lost its traffic")
		}
		w.awaitDeployed(w.start(w.create(testbed.Pod{})), "INFO", "no cluster to protect")
	})
}

// Goal: a candidate that can never vote holds its deploy up only for the stated time, also if its rules cannot run.
// Method: the leader cannot connect to one pod. The disk of another hangs when it starts its voter.
func TestDeploy_GoesOnInDoubt(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 2, func(w *workload, _ []*testbed.Member) {
		hung := w.create(testbed.Pod{})
		hung.HangDisk()
		w.start(hung)
		hidden := w.start(w.create(testbed.Pod{}), w.wrongAddress())
		for _, step := range []time.Duration{29 * time.Second, 3 * time.Second} {
			w.Pass(step)
			if want := step == 3*time.Second; w.deployed(hidden) != want || w.deployed(hung) != want {
				w.Fatalf("both should pass: %v", want)
			}
		}
		w.awaitDeployed(hidden, "WARN", "after 30 s")
		w.awaitDeployed(hung, "WARN", "has not answered in time")
		hung.HealDisk()
	})
}

// Goal: an application is told, and what has passed stays so in a secondary process, in one that takes the port, and
// in a later steward. Method: the pod is cut off, so that none of those could pass by itself.
func TestDeploy_OutlastsASteward(t *testing.T) {
	withWitness(t, 1, func(w *workload, _ []*testbed.Member) {
		a := w.create(testbed.Pod{})
		secondary := a.Beside("further")
		start := func(m *testbed.Member, word string) *testbed.Application {
			m.Env = []string{"VECHE_DEPLOY=" + word}
			return m.Elect(w.flags...)
		}
		start(a, "waiting").MustHear("deploy 3")
		a.App().MustHear("deploy 0")
		w.lose(a)
		start(secondary, "waiting").Expect("deploy 0")
		a.Stop()
		if secondary.MustLog("listening for the other candidates"); !w.deployed(a) {
			w.Error("it has gone back when the port changed hands")
		}
		secondary.Stop()
		if start(a, "passed").Expect("deploy 0"); !w.deployed(a) {
			w.Error("it has gone back at a restart")
		}
	})
}

// Goal: a deploy does not wait for a client of a service, and waits for a voter with a disk until that has a majority.
func TestDeploy_WithoutAWitness(t *testing.T) {
	withSecret.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b := bed.Add("a"), bed.Add("b")
		secondary := a.Beside("further")
		start := func(m *testbed.Member, flags ...string) *testbed.Application {
			m.Env = []string{"VECHE_DEPLOY=waiting"}
			return m.Elect(flags...)
		}
		start(bed.Add("client"), "--endpoints="+a.ClientAddr()).Expect("deploy 0")
		peers, began := "--peers="+testbed.List(a, b), time.Now()
		start(a, peers).MustHear("started")
		if bed.Pass(5 * time.Second); len(a.App().Lines) != 0 {
			bed.Errorf("without a majority it says %s", <-a.App().Lines)
		}
		start(b, peers)
		if a.App().MustHear("deploy 0"); time.Since(began) > 25*time.Second {
			bed.Error("it has passed only by its time limit")
		}
		b.Kill()
		bed.Pass(3 * time.Second)
		start(secondary, peers, "--name=a").Expect("deploy 0")
	})
}
