package elect

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/rules/election"
)

// electedTerm returns a term of a steward without a process.
func electedTerm(t *testing.T, cfg Config) *term {
	s := &Steward{cfg: &cfg, entries: map[string]*entry{}}
	l := &link{process: &process{closed: true}, steward: s}
	s.entries["job"] = &entry{verb: "campaign", link: l, ctx: t.Context()}
	l.elected("job", 7)
	return s.entries["job"].term
}

// Goal: Config.Overdue is called although the logger is blocked. Method: log into a pipe that is not read.
func TestOverdue_DoesNotWaitForTheLogger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		defer r.Close()
		called := make(chan struct{})
		go electedTerm(t, Config{Logger: slog.New(slog.NewTextHandler(w, nil)), Overdue: func() { close(called) }}).reportOverdue()
		select {
		case <-called:
		case <-time.After(time.Second):
			t.Error("Overdue waits for the logger")
		}
	})
}

// Goal: a job that has returned is not overdue, however long its release waits. Method: another goroutine holds the
// lock, and the time runs out. A mistake kills this process.
func TestOverdue_EndsWhenTheJobReturns(t *testing.T) {
	held := electedTerm(t, Config{Logger: slog.Default(), Overdue: func() { t.Error("the job is overdue") }})
	s, released := held.link.steward, make(chan struct{})
	held.start()
	held.deadline.Store(int64(election.Never))
	s.taken = make(chan struct{})
	go func() {
		defer close(released)
		_, _ = s.call(held, func(context.Context, Term) error { s.mu.Lock(); return nil })
	}()
	if testenv.Await(10*time.Second, time.Millisecond, held.returned.Load) {
		held.enforce(0, time.Second)
	}
	held.reportOverdue()
	s.mu.Unlock()
	<-released
}
