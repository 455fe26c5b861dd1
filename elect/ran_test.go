package elect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

type lockJob = func(context.Context, Term) error

// play makes a call whose context lasts for a second, and gives it one term, if it is to have one.
// The key of Once does not exist, and each write succeeds.
func play(t *testing.T, call string, elected bool, job lockJob) (result error) {
	synctest.Test(t, func(t *testing.T) {
		s := &Steward{
			cfg:     &Config{Logger: slog.New(slog.DiscardHandler), Overdue: func() {}},
			entries: map[string]*entry{}, closing: t.Context(), taken: make(chan struct{}),
		}
		l := &link{process: &process{closed: true}, steward: s, alarm: time.NewTimer(time.Hour)}
		s.link, l.puts = l, map[string]chan<- error{}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		calls := map[string]func(context.Context, string, lockJob, ...Option) error{
			"Lock": s.Lock, "TryLead": s.TryLead, "Once": s.Once,
		}
		done := make(chan error, 1)
		go func() { done <- calls[call](ctx, "job", job) }()
		whenIdle := func(f func()) {
			synctest.Wait()
			s.mu.Lock()
			defer s.mu.Unlock()
			f()
		}
		if elected {
			whenIdle(func() {
				l.elected("job", 7)
				l.promised(l.deadlines.Ask(s.clock.now()), 3_600_000)
			})
			whenIdle(func() { l.answer("1", errAbsent) })
		}
		time.Sleep(2 * time.Second)
		whenIdle(func() { l.answer("2", nil) })
		result = <-done
	})
	return result
}

// Goal: the result tells whether the job has run. Method: the job outlasts its context, and ends in each way.
func TestLock_TellsWhetherTheJobHasRun(t *testing.T) {
	is := func(want error) func(error) bool { return func(err error) bool { return err == want } }
	holds := func(want error) func(error) bool {
		return func(err error) bool {
			job, ok := errors.AsType[*JobError](err)
			return ok && errors.Is(job.Err, want)
		}
	}
	for _, c := range []struct {
		name    string
		lost    bool
		returns error
		right   func(error) bool
	}{
		{"finished", false, nil, is(nil)},
		{"failed", false, io.EOF, is(io.EOF)},
		{"stopped", false, fmt.Errorf("query: %w", context.DeadlineExceeded), holds(context.DeadlineExceeded)},
		{"another lock was busy", false, ErrBusy, holds(ErrBusy)},
		{"stopped in a lost term", true, context.DeadlineExceeded, is(ErrDeposed)},
	} {
		for _, call := range []string{"Lock", "TryLead", "Once"} {
			err := play(t, call, true, func(ctx context.Context, term Term) error {
				if c.lost {
					term.t.link.steward.Depose("job")
				}
				<-ctx.Done()
				return c.returns
			})
			if !c.right(err) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrBusy) {
				t.Errorf("%s, %s: %v", call, c.name, err)
			}
			if err := play(t, call, false, nil); err != context.DeadlineExceeded {
				t.Errorf("%s without a term: %v", call, err)
			}
		}
	}
}

// Goal: finished work whose record is lost with its term does not pass for a failed wait.
func TestOnce_TellsOfAnUnconfirmedRecord(t *testing.T) {
	err := play(t, "Once", true, func(_ context.Context, term Term) error {
		term.t.link.steward.Depose("job")
		return nil
	})
	if _, ok := errors.AsType[*JobError](err); !ok || errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

func TestJobError_HidesOnlyTheErrorsOfAWait(t *testing.T) {
	err := ran(errors.Join(&fs.PathError{Err: io.EOF}, context.Canceled, StewardError("denied")))
	_, path := errors.AsType[*fs.PathError](err)
	_, refused := errors.AsType[StewardError](err)
	if !path || !errors.Is(err, io.EOF) || refused || errors.Is(err, context.Canceled) {
		t.Errorf("%v: path %v, refused %v", err, path, refused)
	}
}
