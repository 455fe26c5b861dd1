package service

import (
	"context"
	"sync"
	"time"

	"veche/host"
)

// This file decides how long clients are kept waiting while this member knows no leader. Counted
// from the loss of the leader:
//
//	electionGrace  new requests and streams that require a leader are refused
//	briefOutage    clients that renew leases are sent to another member
//	timeout       writes fail, and streams that require a leader end
//
// Reads wait until their deadline.

// An outage is a time in which this member knows no leader.
type outage struct {
	mu    sync.Mutex    // guards all below
	since time.Time     // zero if there is no outage
	over  chan struct{} // closed at its end

	brief, long alarm
}

// An alarm has a context that ends when an outage has lasted for some time.
type alarm struct {
	ctx  context.Context
	ring context.CancelFunc
}

// reset prepares the alarm for the next outage.
func (a *alarm) reset() {
	if a.ctx == nil || a.ctx.Err() != nil {
		a.ctx, a.ring = context.WithCancel(context.Background())
	}
}

func newOutage() *outage {
	o := &outage{}
	o.brief.reset()
	o.long.reset()
	return o
}

func (o *outage) end() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.since.IsZero() {
		o.since = time.Time{}
		close(o.over)
		o.brief.reset()
		o.long.reset()
	}
}

// note begins an outage if there is none. It returns how long the outage has lasted, and a channel
// that is closed at its end.
func (o *outage) note() (time.Duration, <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.since.IsZero() {
		o.since, o.over = time.Now(), make(chan struct{})
	}
	return time.Since(o.since), o.over
}

// ring rings the alarms that are due.
func (o *outage) ring(brief, long time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.since.IsZero() {
		return
	}
	lasted := time.Since(o.since)
	if lasted >= long {
		o.long.ring()
	}
	if lasted >= brief {
		o.brief.ring()
	}
}

// CheckLeader reports whether a leader is known. It must be called after each change (see Changed), and
// several times a second while there is none, so that requests and streams learn for how long.
func (s *Service) CheckLeader() bool {
	s.WhileServing()
	s.checkPause()
	if !s.leaderless() {
		s.outage.end()
		return true
	}
	s.outage.note()
	// A timeout that has grown does not keep renewals here, since it would outlast a short lease.
	brief := max(briefOutage, leaderLossElections*time.Duration(s.cfg.ElectionMax))
	s.outage.ring(brief, max(s.timeout(), s.electionsTake()))
	return false
}

// noteOutage is outage.note for a request that has found no leader. CheckLeader may have seen a new one since, and
// would not end the outage then.
func (s *Service) noteOutage() (time.Duration, <-chan struct{}) {
	lasted, over := s.outage.note()
	if !s.leaderless() {
		s.outage.end()
	}
	return lasted, over
}

// LeaderLost returns contexts that end when this member has been without a leader for longer than
// an election takes, and for longer than clients are kept waiting.
func (s *Service) LeaderLost() (brief, long context.Context) {
	if !s.leaderless() {
		s.outage.end()
	}
	s.outage.mu.Lock()
	defer s.outage.mu.Unlock()
	return s.outage.brief.ctx, s.outage.long.ctx
}

// RequireLeader returns host.ErrNoLeader if the client of ctx requires a leader and there is none. A
// leader that was lost only a moment ago is waited for: a fail-over takes milliseconds, and a refused
// watch makes Kubernetes read all its keys again.
func (s *Service) RequireLeader(ctx context.Context) error {
	if !s.leaderless() || !s.cfg.Protocol.RequiresLeader(ctx) {
		return nil
	}
	lasted, over := s.noteOutage()
	if left := min(electionGrace, s.timeout()) - lasted; left > 0 {
		grace, cancel := RequestContext(ctx, left)
		defer cancel()
		select {
		case <-over:
		case <-grace.Done():
		}
	}
	if s.leaderless() {
		return host.ErrNoLeader
	}
	return nil
}

// timeout returns how long after the loss of the leader a write fails.
func (s *Service) timeout() time.Duration {
	if s.cfg.LeaderWait != 0 {
		return s.cfg.LeaderWait
	}
	return max(leastTimeout, s.electionsTake())
}

// electionsTake returns how long it may take to elect a leader with the timing in force.
func (s *Service) electionsTake() time.Duration {
	return leaderLossElections * time.Duration(max(s.cfg.ElectionMax, s.cfg.Node.Brief().ElectionMax))
}

// Led reports whether a leader is known, and there is no Refusal.
func (s *Service) Led() bool { return !s.leaderless() }

// leaderless reports whether no leader is known. A member with a Refusal is as cut off for its clients.
func (s *Service) leaderless() bool {
	brief := s.cfg.Node.Brief()
	return brief.Leader == 0 || brief.NoRoom || brief.Away
}
