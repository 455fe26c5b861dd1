package service

import (
	"context"
	"errors"
	"time"

	"veche/host"
	"veche/internal/state/store"
)

// runRequest calls try with a context that respects the caller's deadline,
// and RequestTimeout and LeaderWait unless the caller is Patient.
//
// Without a leader the host holds a request until there is one, since an election takes
// only a moment and etcd's clients do not repeat writes by themselves. LeaderWait
// counts from the loss of the leader and not from the request, so that in a long outage
// writes fail at once. A read waits until its deadline: etcd's clients would repeat it
// a hundred times, and log each attempt.
func (s *Service) runRequest(caller context.Context, reads bool, try func(context.Context) error) error {
	if p, ok := caller.(patient); ok {
		return try(p.Context)
	}
	ctx, cancel := s.timers.WithTimeout(caller, requestTime(caller, s.cfg.RequestTimeout))
	defer cancel()
	switch brief := s.cfg.Node.Brief(); {
	case brief.NoRoom:
		return host.ErrNoRoom
	case brief.Leader == 0:
		lasted, _ := s.noteOutage()
		left := s.timeout() - lasted
		if reads && s.cfg.LeaderWait >= 0 {
			left = s.cfg.RequestTimeout
		}
		if left <= 0 {
			return host.ErrNoLeader
		}
		giveUp := time.AfterFunc(left, func() {
			if s.leaderless() {
				cancel()
			}
		})
		defer giveUp.Stop()
	}
	err := try(ctx)
	if err == nil {
		s.outage.end()
		return nil
	}
	if errors.Is(err, context.Canceled) && caller.Err() == nil && !errors.Is(err, host.ErrNoLeader) {
		return ErrTimeout // giveUp has canceled it, and clients do not repeat what they seem to have canceled
	}
	err = s.requestError(caller, err)
	if deadline, ok := caller.Deadline(); ok && reads && errors.Is(err, host.ErrNoLeader) && time.Until(deadline) <= answerMargin {
		return ErrNoLeaderInTime
	}
	return err
}

// Read calls f with the store. The read is linearizable, unless local is set and this member
// has replayed its log and reached the revision.
func (s *Service) Read(ctx context.Context, local bool, f func(*store.Store) error) error {
	return s.readMachine(ctx, local, func(m *Machine) error { return f(m.store) })
}

func (s *Service) readMachine(ctx context.Context, local bool, f func(*Machine) error) error {
	var inner error
	use := func(sm host.StateMachine) { inner = sm.(*Machine).read(f) }
	if local && !s.cfg.Node.Brief().Replaying {
		if s.cfg.Node.View(use); !errors.Is(inner, store.ErrFutureRevision) {
			return inner
		}
	}
	err := s.runRequest(ctx, true, func(ctx context.Context) error { return s.cfg.Node.Read(ctx, use) })
	if err != nil {
		s.readsFailed.Add(1)
		return err
	}
	return inner
}

// View calls f with the store as it is on this member.
func (s *Service) View(f func(*store.Store)) {
	s.cfg.Node.View(func(sm host.StateMachine) { f(StoreOf(sm)) })
}

// requestError returns the client's error for a failed request. If ctx ended, err may
// still show that the command was not executed.
func (s *Service) requestError(caller context.Context, err error) error {
	late := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	switch {
	case late && errors.Is(caller.Err(), context.Canceled), err == context.Canceled:
		return ErrCanceled
	case late && (errors.Is(err, host.ErrUnknown) || errors.Is(err, host.ErrStopped)), err == context.DeadlineExceeded:
		return ErrTimeout
	}
	return err
}
