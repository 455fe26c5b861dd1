package veche

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// hook runs a function of the test, if there is one, in a call that a member makes.
type hook struct{ f atomic.Pointer[func()] }

func (h *hook) set(f func()) { h.f.Store(&f) }

// once has f run in the next call only.
func (h *hook) once(f func()) { h.set(func() { h.f.Store(nil); f() }) }

func (h *hook) call() {
	if f := h.f.Load(); f != nil {
		(*f)()
	}
}

// program is a member whose state machine, log handler and Overdue have hooks.
type program struct {
	*Node
	apply, snapshot, write, restore, logging, overdue hook

	mu    sync.Mutex // guards: lines
	lines []string
}

func (p *program) Apply(Entry) (any, error) { p.apply.call(); return nil, nil }
func (p *program) Restore(io.Reader) error  { p.restore.call(); return nil }
func (p *program) Snapshot() func(io.Writer) error {
	p.snapshot.call()
	return func(io.Writer) error { p.write.call(); return nil }
}

func (p *program) Enabled(context.Context, slog.Level) bool { p.logging.call(); return true }
func (p *program) WithAttrs([]slog.Attr) slog.Handler       { return p }
func (p *program) WithGroup(string) slog.Handler            { return p }
func (p *program) Handle(_ context.Context, r slog.Record) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lines = append(p.lines, r.Message)
	return nil
}

// logged returns how many log lines contain text.
func (p *program) logged(text string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Count(strings.Join(p.lines, "\n"), text)
}

// programs are three members in virtual time, of which a leads at first.
type programs struct {
	*cluster
	a, b, c *program
	ctx     context.Context // ends after ten minutes, or with the test
}

func withPrograms(t *testing.T, cfg Config, test func(*testing.T, *programs)) {
	bed.Virtual(t, "a b c", func(t *testing.T, c *cluster) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		w := &programs{cluster: c, a: new(program), b: new(program), c: new(program), ctx: ctx}
		for name, p := range map[string]*program{"a": w.a, "b": w.b, "c": w.c} {
			cfg.Logger, cfg.Overdue = slog.New(p), p.overdue.call
			p.Node = w.Open(name, p, cfg)
		}
		for _, p := range []*program{w.a, w.b, w.c} {
			succeed(t, p.Read(ctx, func() {}))
		}
		<-time.After(time.Second) // all three vote
		succeed(t, w.a.Transfer(ctx, "a"))
		test(t, w)
	})
}

// hang blocks until the test ends.
func (w *programs) hang() { <-w.ctx.Done() }

// keepLeading has p run jobs until the test ends, and counts them.
func (w *programs) keepLeading(p *program, jobs *atomic.Int64) {
	w.Tasks.Go(func() {
		_ = p.Lead(w.ctx, func(ctx context.Context, _ Term) error { jobs.Add(1); <-ctx.Done(); return nil })
	})
}

func (w *programs) propose(p *program) error { _, err := p.Propose(w.ctx, nil); return err }

func emptyJob(context.Context, Term) error { return nil }

// Goal: a job's context ends without the help of another goroutine, whichever way it is asked, and
// derived contexts end with it. Method: contexts that nothing watches, on a leader that is cut off.
func TestJobContext_LooksAtTheLease(t *testing.T) {
	withPrograms(t, Config{}, func(t *testing.T, w *programs) {
		l, err := w.a.awaitLease(w.ctx, new(jobDelay))
		succeed(t, err)
		asks := map[string]func(*jobContext) bool{
			"Err":       func(c *jobContext) bool { return c.Err() == context.Canceled },
			"Cause":     func(c *jobContext) bool { return context.Cause(c) == ErrDeposed },
			"Valid":     func(c *jobContext) bool { return !Term{job: c}.Valid() },
			"WithValue": func(c *jobContext) bool { return context.WithValue(c, w, 1).Err() != nil },
			"Done": func(c *jobContext) bool {
				select {
				case <-c.Done():
					return true
				default:
					return false
				}
			},
		}
		jobs, derived := map[string]*jobContext{}, map[string]context.Context{}
		for name, ended := range asks {
			jobs[name] = newJobContext(w.ctx, jobLease{l, w.a.machine, 1}, w.a.cfg.StopGrace)
			ctx, cancel := context.WithTimeout(jobs[name], time.Hour)
			defer cancel()
			if derived[name] = ctx; ended(jobs[name]) {
				t.Errorf("%s: ended at once", name)
			}
		}
		w.Member("a").Cut()
		<-l.Ended()
		for name, ended := range asks {
			if !ended(jobs[name]) || context.Cause(derived[name]) != ErrDeposed {
				t.Errorf("%s: the cause of a derived context is %v", name, context.Cause(derived[name]))
			}
		}
	})
}

// Goal: a term stays invalid when its lease is prolonged after all, and if Lead's context has ended
// meanwhile, the job of another member follows. Method: the answers to the leader are late once.
func TestLead_TermStaysInvalid(t *testing.T) {
	withPrograms(t, Config{ElectionTimeout: 150 * time.Millisecond}, func(t *testing.T, w *programs) {
		ctx, cancel := context.WithCancel(w.ctx)
		defer cancel()
		err := w.a.Lead(ctx, func(_ context.Context, term Term) error {
			defer cancel()
			w.SetLatency(60 * time.Millisecond)
			for term.Valid() {
				<-time.After(time.Millisecond)
			}
			w.SetLatency(time.Millisecond)
			<-time.After(time.Second)
			if !term.job.lease.Valid() || term.Valid() {
				t.Errorf("the lease is valid: %v, the term: %v", term.job.lease.Valid(), term.Valid())
			}
			return nil
		})
		if err != context.Canceled {
			t.Error(err)
		}
		succeed(t, w.b.Lead(w.ctx, emptyJob))
	})
}

// Goal: however a job ends, its term and its context end, and another member runs the next one.
func TestLead_NextJobFollowsAnyEnd(t *testing.T) {
	for name, end := range map[string]func(*programs){
		"return": func(*programs) {},
		"panic":  func(*programs) { panic("a bug") },
		"Goexit": func(*programs) { runtime.Goexit() },
		"Close":  func(w *programs) { _ = w.a.Close(w.ctx) },
	} {
		t.Run(name, func(t *testing.T) {
			withPrograms(t, Config{}, func(t *testing.T, w *programs) {
				var first Term
				var firstCtx context.Context
				var recovered any
				w.Tasks.Go(func() {
					defer func() { recovered = recover() }()
					_ = w.a.Lead(w.ctx, func(ctx context.Context, term Term) error {
						first, firstCtx = term, ctx
						end(w)
						return nil
					})
				})
				w.Tasks.Wait()
				if (recovered == "a bug") != (name == "panic") || firstCtx.Err() == nil || first.Valid() {
					t.Errorf("recovered %v; the context's error is %v; valid: %v", recovered, firstCtx.Err(), first.Valid())
				}
				succeed(t, w.b.Lead(w.ctx, emptyJob))
				if err := w.a.Lead(w.ctx, emptyJob); (err != nil) != (name == "Close") {
					t.Errorf("the next Lead of a: %v", err)
				}
			})
		})
	}
}

// Goal: a job that returns because its term is invalid does not end Lead, even if it is the first
// to notice. Method: the member's clock leaps between two looks of the watching goroutine.
func TestLead_ContinuesAfterAnInvalidTerm(t *testing.T) {
	withPrograms(t, Config{}, func(t *testing.T, w *programs) {
		jobs := 0
		succeed(t, w.a.Lead(w.ctx, func(_ context.Context, term Term) error {
			if jobs++; jobs > 1 {
				return nil
			}
			synctest.Wait()
			w.Member("a").SetClockRate(1e10)
			<-time.After(time.Nanosecond)
			w.Member("a").SetClockRate(1)
			if term.Valid() {
				t.Error("the term is valid ten seconds later")
			}
			return errors.New("the term is invalid")
		}))
		if jobs != 2 {
			t.Errorf("%d jobs", jobs)
		}
	})
}

// Goal: Lead, Transfer, Add and Remove work between distant members, from one that does not lead.
func TestNode_WorksAtADistance(t *testing.T) {
	for _, roundTrip := range []time.Duration{320 * time.Millisecond, 800 * time.Millisecond} {
		withPrograms(t, Config{ElectionTimeout: 2 * time.Second, StopGrace: 30 * time.Millisecond}, func(t *testing.T, w *programs) {
			w.SetLatency(roundTrip / 2)
			var jobs atomic.Int64
			w.keepLeading(w.b, &jobs)
			<-time.After(time.Minute)
			if jobs.Load() != 1 || w.b.logged("leads, but") != 0 {
				t.Errorf("round trip %v: %d jobs, %d warnings", roundTrip, jobs.Load(), w.b.logged("leads, but"))
			}
			succeed(t, w.a.Transfer(w.ctx, "c"))
			_, err := w.a.Add(w.ctx, "d", "d:1")
			succeed(t, err, w.a.Remove(w.ctx, "d"), w.a.Remove(w.ctx, "c"))
			if m := w.a.Members(); len(m) != 2 {
				t.Errorf("round trip %v: the members are %v", roundTrip, m)
			}
		})
	}
}

// Goal: a leader whose lease is always too short for a job says so, less and less often.
func TestLead_SaysWhyNoJobBegins(t *testing.T) {
	withPrograms(t, Config{ElectionTimeout: 150 * time.Millisecond}, func(t *testing.T, w *programs) {
		w.SetLatency(62 * time.Millisecond)
		<-time.After(time.Second)
		var jobs atomic.Int64
		w.keepLeading(w.a, &jobs)
		<-time.After(30 * time.Second)
		if n := w.a.logged("leads, but begins no job"); jobs.Load() != 0 || n == 0 || n > 5 {
			t.Errorf("%d jobs, %d warnings", jobs.Load(), n)
		}
	})
}
