package zkapi

import (
	"context"
	"time"

	"veche/internal/state/store"
	"veche/internal/state/znode"
)

// Every member with the port sweeps the tree, since the leader may have none.

// reap removes the containers that have stayed empty for a whole period.
func (f *Front) reap(ctx context.Context) {
	var since, latest int64
	for range ticks(ctx, f.cfg.ReapEvery) {
		f.sweep(ctx, func(t *znode.Tree) *znode.Command {
			if latest = t.Zxid(); len(t.Emptied(since)) == 0 {
				return nil
			}
			return &znode.Command{Verb: znode.Reap, Zxid: since}
		})
		since = latest
	}
}

// expire removes the nodes whose TTL has ended.
func (f *Front) expire(ctx context.Context) {
	sweeper := znode.Sweeper{Grace: f.cfg.ReapEvery.Milliseconds()}
	for range ticks(ctx, min(f.cfg.ReapEvery, expireEvery)) {
		if f.mode() == "" { // what a member replays is not young
			continue
		}
		f.sweep(ctx, func(t *znode.Tree) *znode.Command {
			return sweeper.Overdue(t, time.Now().UnixMilli(), f.clock().Milliseconds())
		})
	}
}

// sweep replicates commands until none is due. After a failure the next period tries again.
func (f *Front) sweep(ctx context.Context, due func(*znode.Tree) *znode.Command) {
	for {
		var command *znode.Command
		if f.cfg.Service.View(func(s *store.Store) { command = due(s.Tree()) }); command == nil {
			return
		}
		if _, err := f.cfg.Service.ChangeTree(ctx, command); err != nil {
			return
		}
	}
}

// ticks yields after each pause, until ctx ends.
func ticks(ctx context.Context, pause time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		for more := true; more; more = yield() {
			select {
			case <-time.After(pause):
			case <-ctx.Done():
				return
			}
		}
	}
}
