package etcdapi

import (
	"cmp"
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A balancer may hide sound members behind the address of this one. So a member that cannot serve tells its clients
// to connect anew. It cannot tell whether it is cut off, or whether no member has a leader.
// A member that is only slow tells this to those whose requests fail, since it still serves the more patient ones.

// hangUpIfUseless is called before the error of a request is sent.
func (u *usage) hangUpIfUseless(ctx context.Context, err error) {
	if code := status.Code(err); u.conn == nil || code != codes.Unavailable && code != codes.DeadlineExceeded {
		return
	}
	s, c := u.s.cfg.Service, u.conn
	lasted, age := s.LeaderlessFor(), time.Since(c.Began)
	switch {
	case isGoClient(ctx) && u.s.unfit(): // it would use up its 100 attempts in three seconds, whatever its deadline
		c.SendAway(u.s.unfit)
	case s.Refusal() == nil && !s.Relieved() && lasted < hangUpLeaderless:
	case age >= hangUpMin && (age > u.s.returns.troubledFor(time.Now(), lasted) || u.s.returns.allow(time.Now())):
		c.GoAway()
	}
}

// unfit reports whether this member refuses its clients, or has not served any since its start.
func (s *Front) unfit() bool {
	v := s.cfg.Service
	return v.Returning() || v.Joining() || v.Refusal() != nil
}

// returns limits how often clients that have come back are sent away again, since each causes a handshake.
type returns struct {
	mu          sync.Mutex // guards: the rest
	paid        time.Time  // when those so far would have ended, at the steady rate
	first, last time.Time  // of the latest series of clients that were to be sent away
}

// troubledFor notes a client that is to be sent away, and returns the age below which its connection may be one that
// has come back. That is the time without a leader, or else the length of the series.
func (r *returns) troubledFor(now time.Time, leaderless time.Duration) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.last) > hangUpCalm {
		r.first = now
	}
	r.last = now
	return cmp.Or(leaderless, now.Sub(r.first))
}

func (r *returns) allow(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	ahead := max(r.paid.Sub(now), 0)
	if ahead >= hangUpBurst*hangUpEvery {
		return false
	}
	r.paid = now.Add(ahead + hangUpEvery)
	return true
}
