package service

import (
	"context"
	"errors"
	"time"

	"veche/host"
	"veche/store"
)

// proposeWhenRoom is Node.Propose for a server whose memory is limited. Fast clients fill a small
// log before its snapshot is saved, so a command waits for that. If snapshots fail, or the log has
// been full for logWaitMax, commands fail at once.
func (s *Service) proposeWhenRoom(ctx context.Context, command []byte) (host.Result, error) {
	if s.settling.open.Load() && !store.MakesRoom(command) {
		if err := s.awaitQuota(ctx); err != nil {
			return host.Result{}, err
		}
	}
	if err := s.deletable(command); err != nil {
		return host.Result{}, err
	}
	for pause := logPauseMin; ; pause = min(2*pause, logPauseMax) {
		res, err := s.cfg.Node.Propose(ctx, command)
		if err == nil && s.logFull.Load() != nil && !store.MakesRoom(command) {
			s.logFull.Store(nil)
		}
		if !errors.Is(err, host.ErrLogFull) || s.room.capacity == 0 || s.State().SnapshotFailed {
			return res, err
		}
		now := time.Now()
		s.logFull.CompareAndSwap(nil, &now)
		if since := s.logFull.Load(); since != nil && now.Sub(*since) > logWaitMax {
			return res, err
		}
		if deadline, ok := ctx.Deadline(); ok && deadline.Sub(now) < 2*pause {
			return res, err // the outcome of an attempt that is cut short would be unknown
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return res, err
		}
	}
}
