package host

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: no write waits for a new segment because a snapshot takes long.
func TestHost_PreparesSegmentsDuringASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(timeLimit(t))
		defer cancel()
		var stuck atomic.Uint64
		v := newTown(t, 1, func(c *Config) {
			stuck.Store(uint64(c.Raft.Self))
			c.StateMachine, c.SnapshotBytes = &stuckWriter{self: c.Raft.Self, stuck: &stuck, free: ctx.Done()}, 1000
		})
		v.startAll()
		h := v.leader(ctx).h
		before := h.cfg.Log.Stats()
		for h.cfg.Log.Stats().Segments < before.Segments+4 {
			_, err := h.Propose(ctx, make([]byte, 2<<10))
			testenv.Check(t, err)
			synctest.Wait()
		}
		if waits, saving := h.cfg.Log.Stats().Waited-before.Waited, h.stall.writes.Load() != 0; waits != 0 || !saving {
			t.Errorf("%d writes have waited; a snapshot is being saved: %v", waits, saving)
		}
	})
}

// Goal: the preparer's pauses are short, and it makes none on a slow disk or once the Host stops.
func TestHost_PreparerRestsBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newTown(t, 1, nil)
		v.startAll()
		h := v.leader(timeLimit(t)).h
		rest := h.restsOfPreparer()
		const ms = time.Millisecond
		for _, c := range [][2]time.Duration{{ms, 4 * ms}, {preparePartMax, 20 * ms}, {time.Second, 0}} {
			time.Sleep(c[0])
			if began := time.Now(); rest() != (c[1] > 0) || time.Since(began) != c[1] {
				t.Errorf("after a part of %v it paused for %v", c[0], time.Since(began))
			}
		}
		testenv.Check(t, h.Stop(t.Context()))
		if h.restsOfPreparer()() {
			t.Error("it rests although the Host has stopped")
		}
	})
}
