package steward

import (
	"context"
	"net"
	"os"
	"strconv"

	"veche/internal/rules/election"
	"veche/internal/service/lifelane"
)

// lanes has the servers revoke the lease at once if the steward dies together with its application;
// see package lifelane. The loop owns it.
//
// A command has no such lanes, and they are disarmed while a term has programs. Those processes may
// outlive all holders of a lane for a moment, and nothing can make them hold it themselves.
type lanes struct {
	all   *lifelane.Lanes // nil until the application holds them
	held  bool            // it still does, or has died
	lease int64           // that they are kept for
	stop  context.CancelFunc
}

// offerLanes lets an application hold the lanes, if it has asked for that.
func (s *stdio) offerLanes() {
	if s.app == nil || s.cfg.Store != nil || os.Getenv(election.HoldVariable) == "" {
		return
	}
	s.cleanups.Go(func() {
		var (
			listener   net.Listener
			awaitClose func() bool
		)
		all, err := lifelane.New(s.cfg.Log)
		if err == nil {
			listener, err = s.app.Listen()
		}
		if err == nil {
			s.post(func() { s.out.line("hold", nameOf(listener), strconv.FormatInt(s.cfg.TTL.Milliseconds(), 10)) })
			awaitClose, err = all.Offer(s.ctx, listener)
		}
		if err != nil {
			if s.ctx.Err() == nil {
				s.cfg.Log.Info("the connections that show a crash at once could not be set up, so if the application "+
					"is killed together with its steward, the failover takes the TTL", "err", err)
			}
			return
		}
		s.post(func() { s.lanes.all, s.lanes.held = all, true })
		// When a container is killed, the application may die first. The lanes must then stay armed.
		if awaitClose() && !s.app.DiesSoon() {
			s.post(func() {
				s.lanes.held = false
				s.lanes.arm(false)
				s.cfg.Log.Warn("the application has closed the descriptor that it got from Veche, so if it is killed " +
					"together with its steward, the failover takes the TTL; leave unknown descriptors open")
			})
		}
	})
}

// stepLanes arms the lanes if the application is all that can act in a term, and has them follow the lease.
func (s *stdio) stepLanes() {
	l := &s.lanes
	l.arm(l.held && len(s.programs.terms) == 0)
	if l.all == nil || l.lease == s.lease.id {
		return
	}
	if l.stop != nil {
		l.stop()
	}
	ctx, stop := context.WithCancel(s.ctx)
	l.lease, l.stop = s.lease.id, stop
	all, servers, lease := l.all, s.servers, l.lease
	s.cleanups.Go(func() { all.Keep(ctx, servers, lease) })
}

func (l *lanes) arm(armed bool) {
	if l.all != nil {
		l.all.Arm(armed)
	}
}
