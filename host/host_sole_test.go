package host

import (
	"testing"
	"testing/synctest"

	"veche/internal/dev/testenv"
)

// Goal: TryRead serves only a running sole voter that has applied all that is committed.
func TestHost_TryReadIsNeverStale(t *testing.T) {
	for _, voters := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			v := newTown(t, voters, nil)
			v.startAll()
			h := v.leader(timeLimit(t)).h
			expect := func(when string, want bool) {
				t.Helper()
				seen := false
				if ok := h.TryRead(func(sm StateMachine) { seen = sm.(*tally).times("x") == 1 }); ok != want || seen != want {
					t.Errorf("%d voters, %s: TryRead returns %v, and has seen the command: %v", voters, when, ok, seen)
				}
			}
			_, err := h.Propose(timeLimit(t), []byte("x"))
			testenv.Check(t, err)
			synctest.Wait()
			expect("at rest", voters == 1)
			applied := h.applied.Load()
			h.applied.Store(applied - 1) // as if the applier had not got its batch yet
			expect("behind the commit index", false)
			h.applied.Store(applied)
			testenv.Check(t, h.Stop(timeLimit(t)))
			expect("stopped", false)
		})
	}
}
