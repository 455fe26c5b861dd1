package veche

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/testenv"
)

// pendingMax is how many commands of one member can be under way.
const pendingMax = 1 << 14

// crowd calls Propose from many goroutines, and returns a function that waits for them, and counts those refused.
func (w *programs) crowd(p *program, count int, command []byte) (refused func() int64) {
	var all sync.WaitGroup
	var failed atomic.Int64
	for range count {
		all.Go(func() {
			if _, err := p.Propose(w.ctx, command); errors.Is(err, ErrOverloaded) {
				failed.Add(1)
			} else if err != nil {
				w.T.Error(err)
			}
		})
	}
	return func() int64 { all.Wait(); return failed.Load() }
}

// fill submits commands until a member has no room for another. Nothing ends until time passes.
func (w *programs) fill(p *program) (refused *atomic.Int64) {
	refused = new(atomic.Int64)
	for range pendingMax + 100 {
		p.Submit(w.ctx, nil, func(_ any, err error) {
			if errors.Is(err, ErrOverloaded) {
				refused.Add(1)
			}
		})
	}
	synctest.Wait()
	return refused
}

// Goal: a healthy cluster takes a burst beyond a member's limit and the leader's, and applies each command once.
func TestPropose_WaitsForRoom(t *testing.T) {
	for name, c := range testenv.NamedRows("many", map[string]struct{ count, size, members int }{
		"many":  {pendingMax + 2000, 1, 1},
		"large": {40, 1 << 20, 3},
	}) {
		t.Run(name, func(t *testing.T) {
			withPrograms(t, Config{}, func(t *testing.T, w *programs) {
				var applied atomic.Int64
				w.a.apply.set(func() { applied.Add(1) })
				began, refusals := time.Now(), uint64(0)
				var crowds []func() int64
				for _, p := range []*program{w.b, w.c, w.a}[:c.members] {
					crowds = append(crowds, w.crowd(p, c.count, make([]byte, c.size)))
				}
				for k, p := range []*program{w.b, w.c, w.a}[:c.members] {
					if refused := crowds[k](); refused > 0 {
						t.Errorf("%d are refused", refused)
					}
					refusals += p.room.refusals.Load()
				}
				succeed(t, w.a.Read(w.ctx, func() {}))
				if applied.Load() != int64(c.count*c.members) || refusals == 0 || time.Since(began) > time.Second {
					t.Errorf("%d applied and %d tried again, in %v", applied.Load(), refusals, time.Since(began))
				}
			})
		})
	}
}

// Goal: Submit never waits, and Propose only while its context lasts, its member has a leader, and not too many wait.
// Method: the member is full, and cut off.
func TestPropose_WaitsWithinBounds(t *testing.T) {
	withPrograms(t, Config{ElectionTimeout: 2 * time.Second}, func(t *testing.T, w *programs) {
		<-time.After(time.Second)
		w.Member("b").Cut()
		began := time.Now()
		if refused := w.fill(w.b); refused.Load() != 100 || time.Since(began) != 0 {
			t.Errorf("Submit has refused %d in %v", refused.Load(), time.Since(began))
		}
		short, cancel := context.WithTimeout(w.ctx, time.Second/10)
		defer cancel()
		_, err := w.b.Propose(short, nil)
		if !errors.Is(err, ErrOverloaded) || !errors.Is(err, short.Err()) || time.Since(began) != time.Second/10 {
			t.Errorf("Propose returns %v after %v", err, time.Since(began))
		}
		count := unlessShort(waitersMax+10, 10)
		refused := w.crowd(w.b, count, nil)
		if synctest.Wait(); w.b.room.length.Load() != int64(min(count, waitersMax)) {
			t.Errorf("%d wait", w.b.room.length.Load())
		}
		if refused() != int64(count) || w.b.Leader() != "" || time.Since(began) > 6*time.Second {
			t.Errorf("after %v, %d are refused, and the leader is %q", time.Since(began), refused(), w.b.Leader())
		}
	})
}

// Goal: a command that waits ends when its member is closed.
func TestPropose_WaitEndsWithTheMember(t *testing.T) {
	withPrograms(t, Config{}, func(t *testing.T, w *programs) {
		<-time.After(time.Second)
		w.Member("b").Cut()
		w.fill(w.b)
		result := make(chan error)
		go func() { result <- w.propose(w.b) }()
		synctest.Wait()
		waiting := w.b.room.length.Load()
		w.Close("b")
		if err := <-result; !errors.Is(err, ErrStopped) || waiting != 1 {
			t.Errorf("%d have waited, and end with %v", waiting, err)
		}
	})
}

// Goal: a load that fits never waits, so an Apply that calls Submit does not stall it.
func TestPropose_FittingLoadNeverWaits(t *testing.T) {
	withPrograms(t, Config{}, func(t *testing.T, w *programs) {
		var follow atomic.Int64
		w.a.apply.set(func() {
			if follow.Add(1) <= 16 {
				w.a.Submit(w.ctx, nil, func(any, error) {})
			}
		})
		began := time.Now()
		refused := w.crowd(w.a, 16, make([]byte, 1<<20))()
		if refused > 0 || w.a.room.refusals.Load() > 0 || time.Since(began) > w.a.cfg.Heartbeat {
			t.Errorf("%d refused and %d tried again, in %v", refused, w.a.room.refusals.Load(), time.Since(began))
		}
	})
}
