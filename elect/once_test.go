package elect

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// Goal: an answer that has outlasted its term starts no work, which another master may have finished meanwhile.
// Method: the deadline passes during the read, and no timer fires, as in a pause.
func TestOnce_LateAnswerStartsNoWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Steward{
			cfg: &Config{Logger: slog.New(slog.DiscardHandler)}, entries: map[string]*entry{},
			closing: t.Context(), taken: make(chan struct{}),
		}
		l := &link{process: &process{closed: true}, steward: s, alarm: time.NewTimer(time.Hour), puts: map[string]chan<- error{}}
		s.link = l
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		result := make(chan error, 1)
		go func() {
			result <- s.Once(ctx, "job", func(context.Context, Term) error { return errors.New("the work has begun") })
		}()
		whenIdle := func(f func()) {
			synctest.Wait()
			s.mu.Lock()
			defer s.mu.Unlock()
			f()
		}
		whenIdle(func() {
			l.elected("job", 7)
			l.promised(l.deadlines.Ask(s.clock.now()), 3_600_000)
		})
		whenIdle(func() {
			if l.puts["1"] == nil {
				t.Fatal("no read is under way")
			}
			lost := s.entries["job"].term
			lost.held.Deadline = s.clock.now()
			lost.publish()
			l.handle("got", []string{"1"})
		})
		whenIdle(cancel)
		if err := <-result; err != context.Canceled {
			t.Errorf("Once has not waited for the next term: %v", err)
		}
	})
}
