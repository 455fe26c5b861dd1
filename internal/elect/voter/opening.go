package voter

import (
	"context"
	"fmt"
	"time"

	"veche/host"
	"veche/internal/daemon"
	"veche/internal/daemon/datadir"
	"veche/internal/rules/founding/successor"
	"veche/internal/service"
	"veche/internal/state/store"
)

// node is the host as the server of a voter sees it.
type node struct {
	*daemon.Node
	m      *member
	dated  chan struct{} // closed once the cluster has set its first token, and commands are taken that give out none
	opened chan struct{} // closed once all writes are taken
	listed bool          // it is a voter with --peers
}

// Propose waits until the cluster is opened, so that no token is given out before.
func (n *node) Propose(ctx context.Context, command []byte) (host.Result, error) {
	select {
	case <-n.opened:
	default:
		gate := n.opened
		if c, err := store.Decode(command); n.listed && err == nil && c.Put == nil && c.Txn == nil {
			gate = n.dated // so the leases of a revived cluster expire while it waits for its raise
		}
		select {
		case <-gate:
		case <-ctx.Done():
			return host.Result{}, fmt.Errorf("%w: %w", host.ErrNoLeader, ctx.Err())
		}
	}
	if err := n.awaitCover(ctx); err != nil {
		return host.Result{}, err
	}
	return n.Node.Propose(ctx, command)
}

// TryRead is that of the host, while there is cover.
func (n *node) TryRead(f func(host.StateMachine)) bool {
	return n.m.cfg.seat.covered() && n.m.Host.TryRead(f)
}

// open raises the revision of a new cluster to the date, or waits for the voter that does. It ends
// when that is done, or with ctx.
func (n *node) open(ctx context.Context) {
	if seat := n.m.cfg.seat; seat != nil {
		select {
		case <-time.After(time.Until(seat.opens)):
		case <-ctx.Done():
			return
		}
	}
	var unopened bool
	var opener string
	look := func(sm host.StateMachine) { unopened, opener = successor.Unopened(service.StoreOf(sm)) }
	n.View(look)
	for wait := time.Millisecond; unopened; wait = min(2*wait, openingPauseMax) {
		err := n.LiveNode.Read(ctx, look)
		if err == nil && !unopened {
			break
		}
		if err == nil {
			err = n.claim(ctx, opener)
		}
		if wait < openingPauseMax && 2*wait >= openingPauseMax && ctx.Err() == nil && n.m.cfg.seat == nil {
			n.warnUnopened(opener, err)
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
	}
	if close(n.dated); n.listed && !n.passTokens(ctx) {
		return
	}
	close(n.opened)
	n.m.cfg.seat.wake()
}

// claim opens the cluster, unless another voter is doing so.
func (n *node) claim(ctx context.Context, opener string) error {
	config := n.Status().Config
	claim := successor.Claim(n.m.Self, opener, &config)
	if claim == nil {
		return nil
	}
	res, err := n.execute(ctx, claim)
	if err != nil {
		return err
	}
	first := datadir.DateOf(time.Now())
	if seat := n.m.cfg.seat; seat != nil {
		first = successor.Date(seat.Floor) // the next founder begins just above that
	}
	for _, command := range successor.Opening(n.m.Self, &res.Txn, first) {
		if _, err := n.execute(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) execute(ctx context.Context, command []byte) (*store.Result, error) {
	res, err := n.LiveNode.Propose(ctx, command)
	if err != nil {
		return nil, err
	}
	result := res.Value.(*store.Result)
	return result, result.Err
}

func (n *node) warnUnopened(opener string, err error) {
	if err != nil {
		n.m.Log.Warn("the new cluster cannot set its first token; trying again. Until that works, there is no "+
			"master; check that all voters run", "err", err)
		return
	}
	for _, m := range n.Status().Config.Members {
		if m.ID.String() == opener {
			n.m.Log.Warn(fmt.Sprintf("the new cluster waits until %s has set its first token: start %[1]s. "+
				"If its disk is lost, move the data directories of all voters away; nothing is stored in them yet", m.Name))
		}
	}
}
