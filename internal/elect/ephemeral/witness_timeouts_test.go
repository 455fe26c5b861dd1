package ephemeral_test

import (
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a term outlasts an API server whose every answer takes almost as long as a request may.
func TestWitness_SlowServerEndsNoTerm(t *testing.T) {
	for _, row := range testenv.Rows([]struct {
		replicas int
		timeout  string
		delay    time.Duration
	}{{1, "12s", 4500 * time.Millisecond}, {3, "12s", 4500 * time.Millisecond}, {2, "30s", 9 * time.Second},
		{1, "1m", 18 * time.Second}}) {
		withWitness(t, row.replicas, func(w *workload, pods []*testbed.Member) {
			j := w.work(pods...)
			w.Pass(3 * time.Second)
			j.undisturbed(6*row.delay, func() { w.k.Delay(row.delay) })
			w.k.Heal()
		}, "--witness-timeout="+row.timeout)
	}
}

// Goal: a renewal is one request, and a long timeout makes it rare, unless another member has a short one.
func TestWitness_RenewalsFollowTheTimeout(t *testing.T) {
	testenv.Long(t)
	const seconds = 30
	expect := func(j *jobs, least, most int, kinds ...string) {
		j.Helper()
		before := j.k.Requests(kinds...)
		j.undisturbed(seconds*time.Second, func() {})
		if n := j.k.Requests(kinds...) - before; n < least || n > most {
			j.Errorf("there were %d requests %q in %d s; want %d to %d", n, kinds, seconds, least, most)
		}
	}
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) { expect(w.work(pods...), seconds-1, seconds+3) })
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		j := w.work(pods...)
		expect(j, 1, seconds/10, "update leases")
		hasty := w.start(w.create(testbed.Pod{}), "--witness-timeout=12s")
		w.settle(pods[0], hasty)
		expect(j, seconds-1, seconds+5, "update leases")
	}, "--witness-timeout=10m")
}

// Goal: with a long timeout, one write that gets no answer does not hold up a deploy. The last voter then waits for a
// slow server to record its end, so that the next one need not wait for the timeout.
func TestWitness_LongTimeoutDelaysNoDeploy(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		held, began := w.k.HoldWrite(pods[0]), time.Now()
		second := w.start(w.create(testbed.Pod{}))
		held.Await()
		if w.settle(pods[0], second); time.Since(began) > 15*time.Second {
			w.Errorf("the new pod votes only after %v", time.Since(began))
		}
		held.Release()
		pods[0].Stop()
		w.k.Delay(2500 * time.Millisecond)
		if second.Stop(); !strings.Contains(w.k.Copy().Annotation, `"closed":true`) {
			w.Errorf("the roster is %s", w.k.Copy().Annotation)
		}
	}, "--witness-timeout=10m")
}
