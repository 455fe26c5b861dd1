package steward

import (
	"context"
	"strconv"
	"time"
)

// confirmPause lies between two attempts of a voter with a disk to reach a majority, while a deploy waits for that.
const confirmPause = 100 * time.Millisecond

// tellDeploy tells the application for how long its deploy must wait at most, and again once it may go on.
func (s *stdio) tellDeploy() {
	if !s.cfg.TellDeploy {
		return
	}
	left := s.cfg.Deploy.Left()
	if s.out.line("deploy", strconv.FormatInt(left.Milliseconds(), 10)); left == 0 {
		return
	}
	go func() {
		if s.cfg.Ephemeral == nil {
			s.awaitMajority()
		}
		select {
		case <-s.cfg.Deploy.Opened():
			s.post(s.tellDeploy)
		case <-s.ctx.Done():
		}
	}()
}

// tellReturning tells the application whether its start is to wait for the deploy, since the voter takes
// its seat again.
func (s *stdio) tellReturning() {
	if !s.cfg.TellDeploy || s.cfg.Voter == nil {
		return
	}
	go func() {
		if s.returner != nil {
			select {
			case <-s.returner.Looked():
			case <-s.ctx.Done():
				return
			}
		}
		word := map[bool]string{true: "returning", false: "started"}[s.returning()]
		s.post(func() { s.out.line(word) })
	}()
}

func (l *loop) returning() bool { return l.returner != nil && l.returner.Returning() }

// awaitMajority lets the deploy go on once a read has succeeded, for which the voter must have caught up.
// One that takes its seat again must also vote, and no change of the voters may be due.
func (s *stdio) awaitMajority() {
	for !s.cfg.Deploy.IsOpen() {
		ctx, cancel := context.WithTimeout(s.ctx, min(s.cfg.TTL, attemptTime))
		ready := s.client.Confirm(ctx) == nil && !s.returning() && (s.returner == nil || s.returner.Unready(ctx) == "")
		if cancel(); ready {
			s.cfg.Deploy.Open("a majority answers", true)
			return
		}
		select {
		case <-time.After(confirmPause):
		case <-s.ctx.Done():
			return
		}
	}
}
