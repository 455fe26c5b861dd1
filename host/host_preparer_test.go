package host

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"veche/internal/dev/testenv"
)

// Goal: no write waits for a new segment because a snapshot takes long.
func TestHost_PreparesSegmentsDuringASnapshot(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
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
