package service

import (
	"context"
	"errors"
	"sync"
	"time"

	"veche/host"
	"veche/internal/consensus/progress"
	"veche/internal/sys/sleep"
)

// A member sends its clients to the others while it lacks room, and while it is away (see progress.Verdict).
// Each front end does that with Refusal and WhileServing, which wait neither for the state machine nor for the disk.
// The Service of a member that is away still tries reads and writes, since a leader's duties need them.

// An AwayError refuses a request because this member is stuck or behind, and others are not.
type AwayError struct{ progress.Finding }

func (e *AwayError) Error() string { return e.Text("this member") + "; ask another member" }

// serving has the context of WhileServing.
type serving struct {
	mu  sync.Mutex // guards all below
	ctx context.Context
	end context.CancelCauseFunc
}

// Refusal returns why clients are to go to another member: host.ErrNoRoom or an *AwayError. It is nil if they may stay.
func (s *Service) Refusal() error {
	switch brief := s.cfg.Node.Brief(); {
	case brief.NoRoom:
		return host.ErrNoRoom
	case brief.Away:
		if v := s.State().Verdict; v.Away {
			return &AwayError{v.Own}
		}
	}
	return nil
}

// Relieved reports whether other members would serve a client better, even if this one has no Refusal.
func (s *Service) Relieved() bool { return s.cfg.Node.Brief().Relieved }

// WhileServing returns a context that ends when there is a Refusal, which is its cause. It may have ended already.
func (s *Service) WhileServing() context.Context {
	v := &s.serving
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.ctx == nil || v.ctx.Err() != nil {
		v.ctx, v.end = context.WithCancelCause(context.Background())
	}
	if err := s.Refusal(); err != nil {
		v.end(err)
	}
	return v.ctx
}

// Returning reports whether this member has restarted, and has not been level with a leader yet.
func (s *Service) Returning() bool { return s.cfg.Node.Brief().Returning }

// AwaitLevel holds a new request at a member that has just restarted, until it is level or has a Refusal.
//
// Without a leader it waits as long as a write would, since the member may have the only copy of the data.
// A client that is in a hurry, as for a renewal, waits only briefly then.
func (s *Service) AwaitLevel(ctx context.Context, hurry bool) {
	for b := s.cfg.Node.Brief(); b.Returning && !b.Away; b = s.cfg.Node.Brief() {
		if lasted := s.LeaderlessFor(); b.Leader == 0 && (lasted >= s.timeout() || hurry && lasted >= briefOutage) {
			return
		}
		select {
		case <-time.After(levelCheck):
		case <-ctx.Done():
			return
		}
	}
}

// AwaitCatchUp holds a request for as long as this member is away.
func (s *Service) AwaitCatchUp(ctx context.Context) {
	for s.cfg.Node.Brief().Away {
		if sleep.For(ctx, statusEvery); ctx.Err() != nil || s.cfg.Running.Err() != nil {
			return
		}
	}
}

// NoRoom reports whether this member lacks room, so that its data and its users may be long outdated.
func (s *Service) NoRoom() bool { return s.cfg.Node.Brief().NoRoom }

// ServesBackup reports whether a member with that Refusal still begins a backup. It may hold the only copy of the data.
func ServesBackup(refusal error) bool {
	away, ok := errors.AsType[*AwayError](refusal)
	return ok && away.Cause == progress.Deleted
}

// unlessRefused calls try, and ends it with the Refusal if one arises. It must be harmless to repeat try elsewhere.
func (s *Service) unlessRefused(ctx context.Context, try func(context.Context) error) error {
	serves := s.WhileServing()
	if err := context.Cause(serves); ServesBackup(err) {
		return try(ctx) // a backup may need a login
	} else if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(serves, cancel)
	err := try(ctx)
	if !stop() && err != nil {
		return context.Cause(serves)
	}
	return err
}
