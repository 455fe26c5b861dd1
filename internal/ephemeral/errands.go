package ephemeral

import (
	"context"
	"slices"
	"sync"
	"time"

	"veche/internal/muster"
)

// runErrands asks whom the rules name, until the candidate ends.
func (n *Node) runErrands() {
	var asked []string
	for pause := errandPauseMin; ; {
		var errand muster.Errand
		var stamp muster.Stamp
		n.step(func(now muster.Time) { errand, stamp = n.rules.Errand(now), n.rules.Stamp(now) })
		ctx, cancel := n.whileCurrent(errand.Purpose, stamp)
		began, led := time.Now(), false
		if !slices.Equal(errand.To, asked) {
			n.pause(n.stagger(), ctx.Done())
		}
		asked = errand.To
		if errand.Purpose == muster.Muster {
			n.muster(ctx)
		} else if replies := n.askAll(ctx, errand.To, request{Holds: errand.Purpose == muster.Follow}); ctx.Err() == nil {
			n.step(func(muster.Time) { n.rules.Done(errand, replies) })
			led = errand.Purpose == muster.Follow && replies[0].Card.Leads
		}
		switch {
		case errand.Purpose == muster.Call:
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
func (n *Node) whileCurrent(purpose muster.Purpose, given muster.Stamp) (context.Context, context.CancelFunc) {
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
func (n *Node) watchStamp() (muster.Stamp, <-chan struct{}) {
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
	var pledge muster.RollID
	n.step(func(muster.Time) { pledge = n.rules.Pledge(addrs) })
	if replies := n.askAll(ctx, addrs, request{Pledge: pledge, patient: true}); ctx.Err() == nil {
		n.step(func(now muster.Time) { n.rules.Round(asked, now, replies) })
	}
}

// askAll asks some candidates at once.
func (n *Node) askAll(ctx context.Context, addrs []string, q request) []muster.Reply {
	replies := make([]muster.Reply, len(addrs))
	var asks sync.WaitGroup
	for i, addr := range addrs {
		asks.Go(func() { replies[i] = n.ask(ctx, addr, q) })
	}
	asks.Wait()
	return replies
}
