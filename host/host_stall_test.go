package host

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"veche/raft"
)

// stuckWriter is a tally whose snapshots are not written while its member is the stuck one.
type stuckWriter struct {
	tally
	self  raft.NodeID
	stuck *atomic.Uint64
	free  <-chan struct{}
}

func (m *stuckWriter) Snapshot() func(io.Writer) error {
	return func(w io.Writer) error {
		if m.stuck.Load() == uint64(m.self) {
			<-m.free
		}
		_, err := io.WriteString(w, "[]")
		return err
	}
}

// Goal: a leader whose log is full because its snapshot hangs does not refuse commands forever.
func TestHost_LeaderWithAStuckSnapshotHandsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(timeLimit(t))
		defer cancel()
		var stuck atomic.Uint64
		v := newTown(t, 3, func(c *Config) {
			c.Raft.MaxLogBytes, c.Raft.MaxCommandBytes, c.Raft.TrailBytes = 64<<10, 4<<10, 1
			c.StateMachine = &stuckWriter{self: c.Raft.Self, stuck: &stuck, free: ctx.Done()}
		})
		v.startAll()
		first, other := v.leader(ctx), v.follower(ctx)
		stuck.Store(uint64(first.id))
		for !first.h.Status().LogFull {
			if _, err := first.h.Propose(ctx, make([]byte, 2<<10)); err != nil && err != ErrLogFull {
				t.Fatal(err)
			}
		}
		<-time.After(2 * time.Duration(stallWarning))
		if _, err := other.h.Propose(ctx, make([]byte, 2<<10)); err != nil || v.leader(ctx) == first {
			t.Errorf("%v; member %d leads", err, v.leader(ctx).id)
		}
	})
}
