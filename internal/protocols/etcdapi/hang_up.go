package etcdapi

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A balancer may hide sound members behind the address of this one. So a member that cannot serve tells its clients
// to connect anew. It cannot tell whether it is cut off, or whether no member has a leader.

// hangUpIfUseless is called before the error of a request is sent.
func (u *usage) hangUpIfUseless(err error) {
	if code := status.Code(err); u.conn == nil || code != codes.Unavailable && code != codes.DeadlineExceeded {
		return
	}
	s, c := u.s.cfg.Service, u.conn
	lasted, age := s.LeaderlessFor(), time.Since(c.Began)
	if s.Refusal() == nil && lasted < hangUpLeaderless {
		return
	}
	watches := c.Referred.Load() != nil && !s.Returning() // a member that catches up will serve the watch itself
	if age >= keptFor(watches, lasted-age) && (age > lasted || u.s.returns.allow(time.Now())) {
		c.GoAway()
	}
}

// keptFor returns the age at which a useless member ends a connection.
//
// A watch that was referred must learn in the end that its client knows no other member; see knowsNoOther.
// So its connection is kept for four times as long as the member had been useless before.
func keptFor(watches bool, before time.Duration) time.Duration {
	if watches {
		return min(max(4*before, hangUpMin), hangUpMax)
	}
	return hangUpMin
}

// returns limits how often clients that have come back are sent away again, since each causes a handshake.
type returns struct {
	mu   sync.Mutex // guards: paid
	paid time.Time  // when those so far would have ended, at the steady rate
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

var errCutOff = errors.New("this member knows no leader; ask another member")

// watchLeaves returns a channel that is closed when a stream of watches is to look for a member with a leader.
// Only etcd's Go client is known to resume its watches, so that is nil for the others.
func (s *Front) watchLeaves(ctx context.Context) <-chan struct{} {
	if !isGoClient(ctx) {
		return nil
	}
	if _, lost := s.cfg.Service.LeaderLost(); lost.Err() == nil {
		return lost.Done()
	}
	leaves := make(chan struct{})
	go func() { // it has come back, and stays for a while
		for ctx.Err() == nil {
			var again <-chan time.Time
			_, lost := s.cfg.Service.LeaderLost()
			ends := lost.Done()
			if lost.Err() != nil {
				again, ends = time.After(hangUpLeaderless), nil
			}
			select {
			case <-ctx.Done():
				return
			case <-ends:
			case <-again:
			}
			if !s.cfg.Service.Led() && s.returns.allow(time.Now()) {
				close(leaves)
				return
			}
		}
	}()
	return leaves
}
