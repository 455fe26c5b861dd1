package etcdclient

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/elect/backend"
)

const (
	// attemptMin is the first limit of an attempt. It doubles each time that it is reached, up to
	// attemptMax, so that a large answer gets through a slow line.
	attemptMin, attemptMax = 3 * time.Second, 2 * time.Minute
	// retryMin is the pause after all endpoints have failed. It grows with the time that a
	// request has taken, up to retryMax.
	retryMin, retryMax = 5 * time.Millisecond, time.Second
	// retryInsideMax is that limit for a voter in this process. It has no crowd of clients, and once it has a leader
	// again, the queue may wait for this steward to revoke its lapsed lease.
	retryInsideMax = 50 * time.Millisecond
	// warnAfter is how long the service may be silent without a warning, which is repeated after warnEvery.
	warnAfter, warnEvery = time.Second, 30 * time.Second
)

// ErrRefused means that every endpoint refuses a request, or this client.
var ErrRefused error = backend.Refusal("the cluster refuses")

// errUnasked stands for the error of an endpoint that has not got a request.
var errUnasked = errors.New("not asked yet")

// Answer is the result of Call.
type Answer[T any] struct {
	Value    T
	Repeated bool // there were other attempts, which may still take effect
}

// attempt is the result of sending a request to one endpoint.
type attempt[T any] struct {
	at    int
	began time.Time
	value T
	err   error
}

// Call sends a request that is safe to repeat until it succeeds. It begins at the current endpoint.
// If that fails or is late it adds the next one, and so on; the first answer counts, so a slow
// network costs requests but no time. The error is that of ctx, or wraps ErrRefused.
func Call[T any](ctx context.Context, c *Client, send func(context.Context, Conn) (T, error)) (Answer[T], error) {
	c.mu.Lock()
	timeout := c.endpoints[c.current].standing.timeout(c.timeout)
	c.mu.Unlock()
	return call(ctx, c, timeout, send)
}

// callInBulk is Call for requests that come in thousands. Late answers to them are more often a sign
// of load than of a lost endpoint, and repeating them early would add to it.
func callInBulk[T any](ctx context.Context, c *Client, send func(context.Context, Conn) (T, error)) (Answer[T], error) {
	return call(ctx, c, retryMax, send)
}

func call[T any](
	ctx context.Context, c *Client, timeout time.Duration, send func(context.Context, Conn) (T, error),
) (Answer[T], error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	n, began := len(c.endpoints), time.Now()
	results, running, refused, errs := make(chan attempt[T], n), make([]bool, n), make([]bool, n), slices.Repeat([]error{errUnasked}, n)
	c.mu.Lock()
	next, founded, moved := c.first(), c.founded, c.moved
	c.mu.Unlock()
	limit, attempts, failures := attemptMin, 0, 0
	another := time.NewTimer(0)
	defer another.Stop()
	for {
		select {
		case <-ctx.Done():
			return Answer[T]{}, fmt.Errorf("%w (%s)", ctx.Err(), c.describe(errs))
		case <-founded: // the pauses have grown while there was no cluster
			c.mu.Lock()
			next, founded = c.first(), c.founded
			c.mu.Unlock()
			began, failures = time.Now(), 0
			another.Reset(0)
		case <-moved: // an attempt at the old endpoint is unlikely to be answered
			c.mu.Lock()
			at := c.current
			moved = c.moved
			c.mu.Unlock()
			if !c.isAsked(at, running) {
				next = at
				another.Reset(0)
			}
		case <-another.C:
			another.Reset(min(timeout, warnAfter))
			c.noteSilence(began, errs)
			passed := 0
			for ; passed < n && c.isAsked(next, running); passed++ {
				next = (next + 1) % n
			}
			if passed == n {
				continue
			}
			doubtful := errors.Is(errs[next], errUnasked) && c.endpoints[next].mayHaveVanished()
			if doubtful { // its dial may hang
				another.Reset(0)
			}
			if running[next] = true; errors.Is(errs[next], errUnasked) || errors.Is(errs[next], errVacant) {
				errs[next] = nil
			}
			attempts++
			c.note(next, doubtful)
			go func(at int, limit time.Duration) { results <- try(ctx, c, at, limit, send) }(next, limit)
			next = (next + 1) % n
		case a := <-results:
			if a.err == nil {
				c.noteAnswer(a.at, a.began)
				return Answer[T]{a.value, attempts > 1}, nil
			}
			c.note(a.at, true)
			running[a.at], refused[a.at], errs[a.at] = false, c.endpoints[a.at].refuses(a.err), a.err
			if e := c.endpoints[a.at]; c.vouched && refused[a.at] && status.Code(a.err) != codes.Unavailable {
				return Answer[T]{}, fmt.Errorf("%w: %s: %s", ErrRefused, e.name(), e.explain(a.err))
			}
			if !slices.Contains(refused, false) {
				return Answer[T]{}, fmt.Errorf("%w: %s", ErrRefused, c.describe(errs))
			}
			if time.Since(a.began) >= limit {
				limit = min(2*limit, attemptMax)
			}
			if failures++; failures%n != 0 {
				another.Reset(0)
			} else if c.endpoints[a.at].inside {
				another.Reset(min(retryMin+time.Since(began)/2, retryInsideMax))
			} else {
				another.Reset(min(retryMin+time.Since(began)/2, max(timeout, time.Since(began)/8), retryMax))
			}
		}
	}
}

// isAsked reports whether an attempt is under way at an endpoint, or at another that leads to the same member.
func (c *Client) isAsked(at int, running []bool) bool {
	member := c.endpoints[at].member()
	for k, e := range c.endpoints {
		if running[k] && (k == at || member != 0 && e.member() == member) {
			return true
		}
	}
	return false
}

// try makes one attempt.
func try[T any](ctx context.Context, c *Client, at int, limit time.Duration, send func(context.Context, Conn) (T, error)) attempt[T] {
	e, a := c.endpoints[at], attempt[T]{at: at, began: time.Now()}
	if e.name() == "" { // after one request, gRPC would dial it for good
		a.err = errVacant
		return a
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if a.value, a.err = send(ctx, c.connTo(at)); a.err != nil && time.Since(a.began) >= limit {
		e.hangUpIfSilent(a.began)
	}
	e.hangUpIfReferred(a.err)
	return a
}
