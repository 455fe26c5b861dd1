package ephemeral_test

import (
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/rules/founding/roster"
)

// Goal: a leader without cover serves no other member, even one whose longer timeout still covers it. That member may
// have been removed, and the timeout of the roster have fallen since.
func TestWitness_NothingIsForwardedWithoutCover(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		patient := w.start(w.create(testbed.Pod{}), "--witness-timeout=1m")
		w.settle(pods[0], patient)
		w.awaitRoster(func(r roster.Roster) bool { return r.Timeout == 60_000 })
		w.Pass(2 * time.Second)
		w.k.Down()
		for _, serves := range []bool{true, false} {
			w.Pass(6 * time.Second)
			for name, try := range map[string]request{"put": put, "get": get} {
				if err := within(w, patient, try); (err == nil) != serves {
					w.Errorf("while the leader has cover: %v, a %s at %s returns %v", serves, name, patient, err)
				}
			}
		}
		pods[0].MustLog("the Lease object was not renewed in time")
		w.k.Heal()
		w.electsWithin(patient, 0, 3*time.Second)
	})
}

// Goal: a candidate whose disk hangs founds no cluster, which would cost a healthy one another timeout.
func TestWitness_HungDiskFoundsNothing(t *testing.T) {
	withWitness(t, 1, func(w *workload, pods []*testbed.Member) {
		next := w.create(testbed.Pod{})
		next.Cut(pods[0])
		w.start(next)
		w.Pass(time.Second)
		next.HangDisk()
		w.lose(pods[0])
		w.foundsNothing(20 * time.Second)
		next.HealDisk()
		w.electsWithin(next, usualWait, 7*time.Second)
	})
}
