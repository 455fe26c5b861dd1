package voter

import (
	"context"
	"fmt"
	"slices"
	"time"

	"veche/host"
	"veche/internal/consensus/capacity"
	"veche/internal/service/api"
	"veche/raft"
)

// coverCheckEvery is how often a request that waits for cover looks again.
const coverCheckEvery = 20 * time.Millisecond

// seatFreeMin is the free space below which a voter's disk counts as full.
const seatFreeMin = 32 << 20

// A Witness tells the server of a Seat whether its cluster holds the roster. Its methods must not wait.
type Witness interface {
	// Covers reports whether the server may serve at this moment.
	Covers() bool
	Report() *api.WitnessReport
}

// covered reports whether the server may serve now. s may be nil.
func (s *Seat) covered() bool { return s == nil || s.Witness.Covers() }

// awaitCover returns once the server may serve. Every write, renewal and linearizable read passes here.
// A client counts a promise from before its request, so the cover may end while that is under way.
func (n *node) awaitCover(ctx context.Context) error {
	for !n.m.cfg.seat.covered() {
		select {
		case <-time.After(coverCheckEvery):
		case <-n.m.Host.Done():
			return host.ErrStopped
		case <-ctx.Done():
			return fmt.Errorf("%w: the Lease object was not renewed in time: %w", host.ErrNoLeader, ctx.Err())
		}
	}
	return nil
}

// Read is that of the host, once there is cover.
func (n *node) Read(ctx context.Context, f func(host.StateMachine)) error {
	if err := n.awaitCover(ctx); err != nil {
		return err
	}
	return n.LiveNode.Read(ctx, f)
}

// ReadNoted is that of the host, once there is cover.
func (n *node) ReadNoted(ctx context.Context, note string, f func(host.StateMachine, string)) error {
	if err := n.awaitCover(ctx); err != nil {
		return err
	}
	return n.LiveNode.ReadNoted(ctx, note, f)
}

// Witness returns the state of the witness for the status, or nil.
func (n *node) Witness() *api.WitnessReport {
	if s := n.m.cfg.seat; s != nil {
		return s.Witness.Report()
	}
	return nil
}

// fence returns what receives the messages of a member in place of receive. s may be nil.
//
// A leader without cover also drops the requests that others forward. Their sender may have been removed, and may have
// a longer timeout than the roster has now.
func (s *Seat) fence(receive func([]raft.Message)) func([]raft.Message) {
	if s == nil {
		return receive
	}
	return func(messages []raft.Message) {
		switch {
		case s.fenced.Load():
		case slices.ContainsFunc(messages, isForwarded) && !s.covered():
			receive(slices.DeleteFunc(slices.Clone(messages), isForwarded))
		default:
			receive(messages)
		}
	}
}

func isForwarded(m raft.Message) bool {
	return m.Kind == raft.KindPropose || m.Kind == raft.KindReadIndex
}

// FillsDisk reports whether the member's disk is full, and its reserve does not make up for that.
func (s *Seated) FillsDisk() bool {
	free, total := s.m.cfg.Platform.Space(s.m.cfg.DataDir)
	return total != 0 && free < seatFreeMin && capacity.Hinders(s.m.Self, s.m.Host.Status().Rooms)
}

// Fence sets whether the member drops all messages that arrive from now on.
func (s *Seated) Fence(on bool) { s.m.cfg.seat.fenced.Store(on) }

// Secede makes the member the only one. It does not wait.
func (s *Seated) Secede() { s.m.Host.Secede() }
