//go:build system || clients

package clients

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"veche/elect"
)

// Goroutines wait for the same lock, with real stewards and a real service.
func TestGo_Locks(t *testing.T) {
	t.Parallel()
	s := startService(t)
	t.Run("order", s.lockOrder)
	t.Run("unused place", s.unusedPlace)
	t.Run("lost term", s.lostLock)
	t.Run("close", s.closeWithWaiters)
	t.Run("asking again", s.askingAgain)
	t.Run("stress", s.lockStress)
}

// awaitStatus waits until the part of a steward in an election is accepted.
func awaitStatus(t *testing.T, s *elect.Steward, name string, ok func(elect.Election) bool) {
	t.Helper()
	for ctx := bounded(t); !ok(s.Status(ctx).Elections[name]); runtime.Gosched() {
		must(t, ctx.Err())
	}
}

// turn is the result of a call of Lead whose job returns at once.
type turn struct {
	token uint64
	err   error
}

// waiter starts a goroutine that takes a lock once, and returns when it waits.
func waiter(ctx context.Context, t *testing.T, s *elect.Steward, name string, options ...elect.Option) <-chan turn {
	t.Helper()
	before, result := s.Status(ctx).Elections[name].Waiting, make(chan turn, 1)
	go func() {
		var token uint64
		err := s.Lead(ctx, name, func(_ context.Context, term elect.Term) error { token = term.Token(); return nil }, options...)
		result <- turn{token, err}
	}()
	awaitStatus(t, s, name, func(e elect.Election) bool { return e.Waiting == before+1 })
	return result
}

// wantRising checks that the waiters get the lock in this order, and returns the last token.
func wantRising(t *testing.T, last uint64, waiters ...<-chan turn) uint64 {
	t.Helper()
	for i, w := range waiters {
		got := <-w
		if got.err != nil || got.token <= last {
			t.Errorf("waiter %d got %+v after the token %d", i, got, last)
		}
		last = got.token
	}
	return last
}

// Goal: goroutines are served in order, one that gives up disturbs nobody, and another process is not
// starved. Method: they line up behind a holder. The other process arrives last, and is served first.
func (s service) lockOrder(t *testing.T) {
	a, b, ctx := s.start(t, elect.Config{Name: "a"}), s.start(t, elect.Config{Name: "b"}), bounded(t)
	var first uint64
	var waiters []<-chan turn
	must(t, a.Lead(ctx, "order", func(_ context.Context, term elect.Term) error {
		hasty, cancel := context.WithCancel(ctx)
		gone := waiter(hasty, t, a, "order")
		for range 5 {
			waiters = append(waiters, waiter(ctx, t, a, "order"))
		}
		cancel()
		wantError(t, "the cancelled Lead", (<-gone).err, context.Canceled)
		first, waiters = term.Token(), slices.Insert(waiters, 0, waiter(ctx, t, b, "order"))
		awaitQueue(t, a, "order", "a", "b")
		return nil
	}))
	wantRising(t, first, waiters...)
	awaitQueue(t, a, "order")
}

// Goal: a waiter that gives up leaves its place to the next, unless that has another value. Method:
// compare the next one's token with that of the place.
func (s service) unusedPlace(t *testing.T) {
	a, b, ctx := s.start(t, elect.Config{}), s.start(t, elect.Config{Name: "b"}), bounded(t)
	for value, kept := range map[string]bool{"first": true, "second": false} {
		var place uint64
		var heir <-chan turn
		must(t, b.Lead(ctx, "place", func(context.Context, elect.Term) error {
			hasty, cancel := context.WithCancel(ctx)
			gone := waiter(hasty, t, a, "place", elect.WithValue("first"))
			heir = waiter(ctx, t, a, "place", elect.WithValue(value))
			awaitState(t, b.Observe(ctx, "place"), func(queue []elect.Member) bool {
				if len(queue) == 2 && queue[0].Value == "b" {
					place = queue[1].Token
				}
				return place != 0
			})
			cancel()
			<-gone
			awaitQueue(t, a, "place", "b", value)
			return nil
		}))
		if token := wantRising(t, 0, heir); (token == place) != kept {
			t.Errorf("with the value %s, the place %d became the term %d", value, place, token)
		}
		awaitQueue(t, a, "place")
	}
}

// Goal: nobody enters beside a job that has lost its term, a restart strands nobody, and the loser
// waits behind the others. Method: kill the steward. The new one serves another election meanwhile.
func (s service) lostLock(t *testing.T) {
	script, pid := recording(t, s.program)
	a, ctx := startLocal(t, script), bounded(t)
	var waiters []<-chan turn
	must(t, a.Lead(ctx, "lost", func(jobCtx context.Context, term elect.Term) error {
		if waiters != nil {
			if last := wantRising(t, 0, waiters...); term.Token() <= last {
				t.Errorf("the second term %d is not after %d", term.Token(), last)
			}
			return nil
		}
		waiters = append(waiters, waiter(ctx, t, a, "lost"), waiter(ctx, t, a, "lost"))
		must(t, syscall.Kill(pid(), syscall.SIGKILL))
		<-jobCtx.Done()
		must(t, a.Lead(ctx, "another", func(context.Context, elect.Term) error { return nil }))
		awaitQueue(t, a, "lost")
		if got := a.Status(ctx).Elections["lost"]; got.Waiting != 2 {
			t.Errorf("while the job runs, the status is %+v", got)
		}
		return nil
	}))
}

// Goal: Close strands nobody. Method: the waiters return while the holder still runs.
func (s service) closeWithWaiters(t *testing.T) {
	a, ctx, closed := s.start(t, elect.Config{}), bounded(t), make(chan error)
	wantError(t, "Lead", a.Lead(ctx, "closing", func(context.Context, elect.Term) error {
		waiters := []<-chan turn{waiter(ctx, t, a, "closing"), waiter(ctx, t, a, "closing")}
		go func() { closed <- a.Close(ctx) }()
		for _, w := range waiters {
			wantError(t, "a waiter", (<-w).err, elect.ErrClosed)
		}
		return nil
	}), elect.ErrClosed)
	must(t, <-closed)
	awaitQueue(t, s.start(t, elect.Config{}), "closing")
}

// Goal: a job that would wait for itself gets an error, and groups stay exclusive. Method: nest the calls.
func (s service) askingAgain(t *testing.T) {
	a, ctx := s.start(t, elect.Config{}), bounded(t)
	var over context.Context
	must(t, a.Lead(ctx, "outer", func(ctx context.Context, _ elect.Term) error {
		over = context.WithoutCancel(ctx)
		return a.Lead(ctx, "inner", func(ctx context.Context, _ elect.Term) error {
			wantError(t, "the same lock", a.Lead(ctx, "inner", nil), elect.ErrEntered)
			wantError(t, "the outer lock", a.Lead(ctx, "outer", nil), elect.ErrEntered)
			return nil
		})
	}))
	var later <-chan turn
	must(t, a.Lead(ctx, "outer", func(context.Context, elect.Term) error {
		later = waiter(over, t, a, "outer") // the job of that context has returned
		return nil
	}))
	wantRising(t, 0, later)
	_, err := a.Join(ctx, "members")
	must(t, err)
	_, err = a.Join(ctx, "members")
	wantError(t, "a second Join", err, elect.ErrEntered)
	wantError(t, "Lead beside Join", a.Lead(ctx, "members", nil), elect.ErrEntered)
}

// Goal: never two, and nobody starves, among the goroutines of several stewards. Method: the jobs count
// themselves, while waits time out and terms are lost at random.
func (s service) lockStress(t *testing.T) {
	var inside, last atomic.Uint64
	var all sync.WaitGroup
	for range 3 {
		steward := s.start(t, elect.Config{TTL: 10 * hang, Args: []string{"--log-level=warn"}})
		for range 16 {
			terms := 0
			job := func(_ context.Context, term elect.Term) error {
				defer inside.Add(^uint64(0))
				if n, before := inside.Add(1), last.Swap(term.Token()); n != 1 || before >= term.Token() {
					t.Errorf("%d jobs run, and the token %d follows %d", n, term.Token(), before)
				}
				if terms++; rand.N(10) == 0 {
					steward.Depose("stress")
				}
				<-time.After(time.Millisecond)
				return nil
			}
			all.Go(func() {
				for terms < 10 && !t.Failed() {
					limit := []time.Duration{0, 2 * time.Millisecond, 50 * time.Millisecond, 5 * hang}[rand.N(4)]
					ctx, cancel := context.WithTimeout(t.Context(), limit)
					if err := steward.Lead(ctx, "stress", job); err != nil && (limit > hang || !errors.Is(err, context.DeadlineExceeded)) {
						t.Error(err)
					}
					cancel()
				}
			})
		}
	}
	all.Wait()
}
