package service

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/state/store"
	"veche/internal/sys/sleep"
)

// commitTime is how long a command of runRenewals takes.
const commitTime = time.Millisecond

// runRenewals runs renewals in virtual time until the test ends, and counts their commands. One
// that renews the lease 0 is never answered.
func runRenewals(t *testing.T) (*renewals, *atomic.Int64) {
	t.Helper()
	r, commands := new(newRenewals()), new(atomic.Int64)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		r.run(t.Context(), func(batch *Renewal) {
			commands.Add(1)
			if sleep.For(t.Context(), commitTime); batch.ids[0] == 0 {
				<-t.Context().Done()
			}
			close(batch.done)
		})
	})
	return r, commands
}

// renew renews a lease, and returns how long that took.
func (r *renewals) renew(id store.Lease) time.Duration {
	begin := time.Now()
	batch, _ := r.add(context.Background(), id)
	<-batch.done
	return time.Since(begin)
}

// Goal: clients that renew one lease after the other are answered about as quickly as by a put.
// Method: 1 to 50 of them, in virtual time.
func TestRenewals_InTurnAreAnsweredAtOnce(t *testing.T) {
	for _, clients := range []int{1, 2, 50} {
		synctest.Test(t, func(t *testing.T) {
			const each = 1000
			r, _ := runRenewals(t)
			begin := time.Now()
			var all sync.WaitGroup
			for range clients {
				all.Go(func() {
					for id := range store.Lease(each) {
						r.renew(id + 1)
					}
				})
			}
			all.Wait()
			if mean := time.Since(begin) / each; mean > 5*commitTime {
				t.Errorf("%d clients: a renewal takes %v", clients, mean)
			}
		})
	}
}

// Goal: many independent clients cost few commands, and a few wait for nothing. Method: renewals
// at fixed rates for ten seconds of virtual time.
func TestRenewals_LoadIsBatched(t *testing.T) {
	for _, c := range []struct {
		rate, commands int64 // in a second
		longest        time.Duration
	}{{30, 30, commitTime}, {500, 55, renewEvery + commitTime}, {3000, 55, renewEvery + commitTime}} {
		synctest.Test(t, func(t *testing.T) {
			r, commands := runRenewals(t)
			var all sync.WaitGroup
			for id := range 10 * c.rate {
				all.Go(func() {
					if took := r.renew(store.Lease(id + 1)); took > c.longest {
						t.Errorf("%d a second: a renewal took %v", c.rate, took)
					}
				})
				sleep.For(t.Context(), time.Second/time.Duration(c.rate))
			}
			all.Wait()
			if n := commands.Load(); n > 10*c.commands {
				t.Errorf("%d a second: %d commands in ten seconds", c.rate, n)
			}
		})
	}
}

// Goal: a renewal that waits for a lost leader does not hold up later ones, and commands stay
// bounded. Method: commands that are never answered.
func TestRenewals_PassOneThatIsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, commands := runRenewals(t)
		_, _ = r.add(t.Context(), 0)
		synctest.Wait()
		if took := r.renew(1); took != renewEvery+commitTime {
			t.Errorf("a renewal behind one that is stuck took %v", took)
		}
		for range 2 * renewalsMax {
			_, _ = r.add(t.Context(), 0)
			sleep.For(t.Context(), 2*renewEvery)
		}
		if n := commands.Load(); n != renewalsMax+1 {
			t.Errorf("%d commands, of which one has ended", n)
		}
	})
}

// Goal: after a slow read, renewals share their reads for a while. Otherwise each begins at once.
func TestRenewals_ByReadAreBatchedUnderStrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, reads := runRenewals(t)
		r.byRead.Store(true)
		inASecond := func(after time.Duration) int64 {
			r.noteRead(time.Now().Add(-after))
			before := reads.Load()
			for id := range store.Lease(250) {
				_, _ = r.add(t.Context(), id+1)
				sleep.For(t.Context(), 4*time.Millisecond)
			}
			sleep.For(t.Context(), strainLasts-time.Second)
			return reads.Load() - before
		}
		quick, slow, later := inASecond(renewSlow), inASecond(renewSlow+1), inASecond(0)
		if quick != 250 || slow > 51 || later != 250 {
			t.Errorf("250 renewals took %d reads at first, %d after a slow one, and %d later", quick, slow, later)
		}
	})
}

// Goal: reads overlap, but those that a short loss has swallowed leave slots for later ones.
func TestRenewals_ByReadOutlastAShortLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, reads := runRenewals(t)
		r.byRead.Store(true)
		for range 200 {
			_, _ = r.add(t.Context(), 0)
			sleep.For(t.Context(), time.Millisecond)
		}
		sleep.For(t.Context(), 2*renewEvery)
		if n := reads.Load(); n < renewalsUnpaced || n >= renewalsMax {
			t.Fatalf("%d reads are under way", n)
		}
		if took := r.renew(1); took != commitTime {
			t.Errorf("a renewal after the loss took %v", took)
		}
	})
}
