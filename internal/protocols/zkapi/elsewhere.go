package zkapi

import (
	"context"
	"errors"
	"time"

	"veche/internal/service"
)

// A client's timeout runs while it looks for a member that serves. So one that cannot closes the connection early.
// Nothing here waits for the state machine.

// cutOffFor returns for how long this member has not reached a majority, as far as it knows. If only its own messages are
// lost, it still knows a leader.
func (f *Front) cutOffFor() time.Duration {
	return max(f.cfg.Service.LeaderlessFor(), f.renewer.readWaited())
}

// closeIfCutOff closes the connection once the member has been cut off for a quarter of a session's timeout, until stop is called.
// So a hello waits for an election, but not in a long outage. ok is false if the connection is closed already.
func (c *conn) closeIfCutOff(timeout time.Duration) (stop func(), ok bool) {
	left := func() time.Duration { return min(max(timeout/4, cutOffMin), cutOffMax) - c.cutOffFor() }
	if left() <= 0 {
		c.close()
		return nil, false
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for wait := left(); wait > 0; wait = left() {
			select {
			case <-time.After(wait):
			case <-ctx.Done():
				return
			}
		}
		c.close()
	}()
	return func() { cancel(); <-done }, true
}

// closeIfRefused closes the connection when the member sends its clients to the others. It returns false if it does so now.
//
// A client with a session may give up its leadership with its connection. So that stays for a quarter of the timeout,
// in which a stall may end.
func (c *conn) closeIfRefused(timeout time.Duration) bool {
	c.cfg.Service.AwaitLevel(c.socket.Open, true)
	serves := c.cfg.Service.WhileServing()
	if serves.Err() != nil {
		return false
	}
	c.stay = context.AfterFunc(serves, func() { c.outstay(serves, timeout/4) })
	return true
}

// outstay closes the connection once the member has refused clients for some time, or lacks room.
// It returns when the connection is closed.
func (c *conn) outstay(serves context.Context, limit time.Duration) {
	defer c.close()
	for ; ; serves = c.cfg.Service.WhileServing() {
		select {
		case <-serves.Done():
		case <-c.socket.Open.Done():
			return
		}
		if _, stuck := errors.AsType[*service.AwayError](context.Cause(serves)); !stuck {
			return
		}
		left := limit - c.cfg.Service.LeaderlessFor()
		if left <= 0 {
			return
		}
		select {
		case <-time.After(left):
		case <-c.socket.Open.Done():
			return
		}
	}
}
