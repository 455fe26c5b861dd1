package ephemeral_test

import (
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a new version that keeps crashing costs one or two replicas nothing, and its vote does not stay behind.
func TestRoster_FailedDeploy(t *testing.T) {
	testenv.Long(t)
	for _, replicas := range []int{1, 2} {
		withWitness(t, replicas, func(w *workload, pods []*testbed.Member) {
			bad := w.create(testbed.Pod{Template: "bad"})
			for range 2 {
				w.AwaitReady(w.start(bad))
				bad.Kill()
				w.Pass(4 * time.Second)
				pods[0].MustHave("kept", "yes")
			}
			w.settle(pods...)
		})
	}
}

// Goal: a pod that crashes again soon after its restart has not made itself the only voter.
func TestRoster_OlderPodFounds(t *testing.T) {
	withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
		w.Pass(5 * time.Second)
		pods[1].Kill()
		pods[1].Start()
		w.Pass(2 * time.Second)
		pods[1].Kill()
		w.electsWithin(pods[0], 0, usualWait)
	})
}

// Goal: a slow API server only delays a founding.
func TestRoster_SlowKubernetes(t *testing.T) {
	withWitness(t, 2, func(w *workload, pods []*testbed.Member) {
		w.k.Delay(3 * time.Second)
		w.lose(pods[1])
		w.electsWithin(pods[0], usualWait, 25*time.Second)
	})
}

// Goal: a Raft election makes no candidate list the pods, and pods that have not started do not delay a waking one.
func TestRoster_ManyPods(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 8, func(w *workload, _ []*testbed.Member) {
		w.Pass(1700 * time.Millisecond)
		lists, leader := w.k.Requests("list pods"), w.Leader()
		leader.Kill()
		if w.settle(w.Others(leader)...); w.k.Requests("list pods") != lists {
			w.Errorf("the pods were listed %d times", w.k.Requests("list pods")-lists)
		}
		w.k.DeletePod(leader)
		w.removeAll(w.Others(leader), func() {})
		for range 25 {
			w.create(testbed.Pod{})
		}
		w.electsWithin(w.start(w.create(testbed.Pod{})), 0, time.Second)
	})
}

// Goal: a restarted pod of another version gets no vote beside healthy ones, and the last vote only if no other pod comes.
func TestRoster_RestartedVersionIsTheLastResort(t *testing.T) {
	testenv.Long(t)
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		bad := w.start(w.create(testbed.Pod{Template: "bad"}))
		bad.Kill()
		w.AwaitReady(w.start(bad))
		w.Pass(4 * time.Second)
		w.k.TerminatePod(pods[0])
		pods[0].Terminate()
		w.Pass(2 * time.Second)
		a, b := w.start(w.create(testbed.Pod{})), w.start(w.create(testbed.Pod{}))
		w.Pass(2 * time.Second)
		w.settle(a, b)
		w.remove(a)
		w.remove(b)
		w.settle(bad)
		w.settle(bad, w.start(w.create(testbed.Pod{})))
		bad.MustHave("kept", "yes")
	})
}
