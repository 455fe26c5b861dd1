package ephemeral

import (
	"context"
	"slices"
	"sync"
	"time"

	"veche/internal/rules/founding/diskless"
)

// runErrands asks whom the rules name, until the candidate ends.
func (n *Node) runErrands() {
	var asked []string
	for pause := errandPauseMin; ; {
		var errand diskless.Errand
		var stamp diskless.Stamp
		n.step(func(now diskless.Time) { errand, stamp = n.rules.Errand(now), n.rules.Stamp(now) })
		ctx, cancel := n.whileCurrent(errand.Purpose, stamp)
		began, led := time.Now(), false
		if !slices.Equal(errand.To, asked) {
			n.pause(n.stagger(), ctx.Done())
		}
		asked = errand.To
		if errand.Purpose == diskless.Muster {
			n.muster(ctx)
		} else if replies := n.askAll(ctx, errand.To, request{Holds: errand.Purpose == diskless.Follow}); ctx.Err() == nil {
			n.step(func(diskless.Time) { n.rules.Done(errand, replies) })
			led = errand.Purpose == diskless.Follow && replies[0].Card.Leads
		}
		switch {
		case errand.Purpose == diskless.Call:
			n.pause(callEvery-time.Since(began), ctx.Done())
		case led, stamp.Leader != "" && ctx.Err() != nil:
			pause = errandPauseMin
		default:
			n.pause(n.spread(pause), ctx.Done())
			pause = min(2*pause, errandPauseMax)
		}
		if cancel(); !n.pause(time.Millisecond-time.Since(began), nil) {
			return
		}
	}
}

// whileCurrent returns a context that ends when an errand is outdated.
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

// muster makes one round of a Roll.
func (n *Node) muster(ctx context.Context) {
	asked, addrs, ok := n.query(ctx, n.byHosts.Load())
	if !ok {
		return
	}
	var pledge diskless.RollID
	n.step(func(diskless.Time) { pledge = n.rules.Pledge(addrs) })
	if replies := n.askAll(ctx, addrs, request{Pledge: pledge, limit: musterMax}); ctx.Err() == nil {
		n.step(func(now diskless.Time) { n.rules.Round(asked, now, replies) })
	}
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
