package voter

import (
	"context"
	"time"

	"veche/host"
	"veche/internal/service"
	"veche/raft"
)

// errRecorded refuses an operator's change of members. A founder would not know of such a voter.
var errRecorded = service.RefusedError("the candidates choose their voters themselves; start or stop candidates instead")

// Change is the change of members that a client asks for.
func (n *node) Change(ctx context.Context, changes []raft.Change) (raft.Index, error) {
	if n.m.cfg.seat != nil {
		return 0, errRecorded
	}
	return n.LiveNode.Change(ctx, changes)
}

// RecordTTL returns nil, or the function that must succeed before a lease is granted.
func (n *node) RecordTTL() func(context.Context, time.Duration) error {
	if n.m.cfg.seat == nil {
		return nil
	}
	return n.m.cfg.seat.RecordTTL
}

// Confirm returns the term in which this member leads, once a majority has answered it. It returns 0 if that fails.
// The caller must check that the term is still the same.
func (s *Seated) Confirm(ctx context.Context) raft.Term {
	status := s.m.Host.Status()
	if status.Role != raft.Leader || s.m.Host.Read(ctx, func(host.StateMachine) {}) != nil {
		return 0
	}
	return status.Term
}

// Idle reports whether a member that has stopped had applied its whole log, and had no client lease left.
// One that has just seceded may not know how much of that is committed.
func (s *Seated) Idle() (idle bool) {
	status := s.m.Host.Status()
	s.m.Host.View(func(sm host.StateMachine) { idle = service.StoreOf(sm).LeaseCount() == 0 })
	return idle && status.Applied >= status.LastIndex
}
