package ephemeral

import (
	"context"
	"slices"
	"sync"
	"time"

	"veche/internal/rules/founding/diskless"
)

// runQueries asks whom the rules name, until the candidate ends.
func (n *Node) runQueries() {
	var asked []string
	for pause := queryPauseMin; ; {
		var query diskless.Query
		var stamp diskless.Stamp
		n.step(func(now diskless.Time) { query, stamp = n.rules.Query(now), n.rules.Stamp(now) })
		ctx, cancel := n.whileCurrent(query.Purpose, stamp)
		began, led := time.Now(), false
		if !slices.Equal(query.To, asked) {
			n.pause(n.stagger(), ctx.Done())
		}
		asked = query.To
		if replies := n.askAll(ctx, query.To, request{Holds: query.Purpose == diskless.Follow}); ctx.Err() == nil {
			n.step(func(diskless.Time) { n.rules.Done(query, replies) })
			led = query.Purpose == diskless.Follow && replies[0].Status.Leads
		}
		switch {
		case query.Purpose == diskless.Call:
			n.pause(callEvery-time.Since(began), ctx.Done())
		case led, stamp.Leader != "" && ctx.Err() != nil:
			pause = queryPauseMin
		default:
			n.pause(n.spread(pause), ctx.Done())
			pause = min(2*pause, queryPauseMax)
		}
		if cancel(); !n.pause(time.Millisecond-time.Since(began), nil) {
			return
		}
	}
}

// whileCurrent returns a context that ends when a query is outdated.
func (n *Node) whileCurrent(purpose diskless.Purpose, given diskless.Stamp) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(n.ctx)
	go func() {
		defer cancel()
		for {
			stamp, changed := n.watchStamp()
			if given.Outdated(purpose, stamp) {
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, cancel
}

// watchStamp returns the present stamp, and a channel that is closed when it may have changed.
func (n *Node) watchStamp() (diskless.Stamp, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.stamp, n.changed
}

// askAll asks some candidates at once.
func (n *Node) askAll(ctx context.Context, addrs []string, q request) []diskless.Reply {
	replies := make([]diskless.Reply, len(addrs))
	var asks sync.WaitGroup
	for i, addr := range addrs {
		asks.Go(func() { replies[i] = n.ask(ctx, addr, q) })
	}
	asks.Wait()
	return replies
}
