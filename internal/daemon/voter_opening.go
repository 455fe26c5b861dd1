package daemon

import (
	"context"
	"fmt"
	"time"

	"veche/host"
	"veche/internal/daemon/datadir"
	"veche/internal/rules/founding/successor"
	"veche/internal/service"
	"veche/internal/state/store"
	"veche/internal/sys/recent"
)

// Node is the host as the server of a member sees it.
type Node struct {
	service.LiveNode
	m      *Member
	dated  chan struct{} // closed once the cluster has set its first token, and commands are taken that give out none
	opened chan struct{} // closed once all writes are taken
	age    *clusterAge
	listed bool // it is a voter with --peers

	// The status has these from the data directory, and must not wait for it.
	keepsHistory bool
	unadopted    *recent.Value[string]
}

// newNode returns the node of a member. That of a voter with a list or a seat takes writes only after open.
func (m *Member) newNode() *Node {
	n := &Node{LiveNode: service.FromHost(m.Host), m: m, opened: make(chan struct{}), age: loadAge(m.cfg.DataDir, m.Host.Status().Cluster),
		keepsHistory: datadir.KeepsHistory(m.cfg.DataDir), unadopted: recent.New(m.unadoptedWarning(), m.unadoptedWarning)}
	n.listed, n.dated = m.cfg.isListed(), make(chan struct{})
	if !m.cfg.Mode().Opens() {
		close(n.opened)
	}
	return n
}

// Examine has the members test their disks, for veche status.
func (n *Node) Examine(ctx context.Context) error { return n.m.Host.Examine(ctx) }

// Propose waits until the cluster is opened, so that no token is given out before.
func (n *Node) Propose(ctx context.Context, command []byte) (host.Result, error) {
	n.age.noteCommand()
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
	return n.LiveNode.Propose(ctx, command)
}

// BackupStale is that of the host, which a service.LiveNode need not have.
func (n *Node) BackupStale(ctx context.Context) (*host.Capture, error) {
	return n.m.Host.BackupStale(ctx)
}

// TryRead is that of the host, which a service.LiveNode need not have.
func (n *Node) TryRead(f func(host.StateMachine)) bool {
	return n.m.cfg.seat.covered() && n.m.Host.TryRead(f)
}

// open raises the revision of a new cluster to the date, or waits for the voter that does. It ends
// when that is done, or with ctx.
func (n *Node) open(ctx context.Context) {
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
	if close(n.dated); n.listed && !n.passKnownTokens(ctx) {
		return
	}
	close(n.opened)
	n.m.cfg.seat.wake()
}

// claim opens the cluster, unless another voter is doing so.
func (n *Node) claim(ctx context.Context, opener string) error {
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

func (n *Node) execute(ctx context.Context, command []byte) (*store.Result, error) {
	res, err := n.LiveNode.Propose(ctx, command)
	if err != nil {
		return nil, err
	}
	result := res.Value.(*store.Result)
	return result, result.Err
}

func (n *Node) warnUnopened(opener string, err error) {
	if err != nil {
		n.m.Log.Warn("the new cluster cannot set its first token; trying again", "err", err)
		return
	}
	for _, m := range n.Status().Config.Members {
		if m.ID.String() == opener {
			n.m.Log.Warn(fmt.Sprintf("the new cluster waits until %s has set its first token: start %[1]s. "+
				"If its disk is lost, move the data directories of all voters away; nothing is stored in them yet", m.Name))
		}
	}
}
