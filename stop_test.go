package veche

import (
	"context"
	"errors"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/wal"
)

var fixedTimeout = Config{ElectionTimeout: 150 * time.Millisecond}

// stage is a contest of three with a fixed election timeout. The first job runs on a.
type stage struct {
	*contest
	t       *testing.T
	a, b, c *Node
	cue     chan struct{} // for the first job; closed when the cluster has settled
	hung    *atomic.Bool  // the disk of c
}

// withJob runs a test in which the first job is what first returns, and all later ones are prompt.
func withJob(t *testing.T, first func(*stage) conduct, test func(*stage)) {
	t.Helper()
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		w.SetLatency(time.Millisecond)
		hung := new(atomic.Bool)
		w.Member("c").Disk().(*wal.MemFS).Fail = func(op wal.Op, _ string, _ int64) error {
			if op == wal.OpSync && hung.Load() {
				<-t.Context().Done()
			}
			return nil
		}
		s := &stage{contest: newContest(w, fixedTimeout), t: t, hung: hung}
		at := s.awaitJob()
		<-time.After(2 * time.Second) // all three vote
		s.a, s.b, s.c, s.cue = w.Nodes["a"], w.Nodes["b"], w.Nodes["c"], make(chan struct{})
		if at == "a" {
			succeed(t, s.a.Transfer(t.Context(), "b"))
			s.awaitOther("a")
		}
		conducts := []conduct{first(s), prompt}
		s.with(func() {
			s.tokens, s.conduct = nil, func(job int) conduct { return conducts[min(job, 1)] }
		})
		succeed(t, s.a.Transfer(t.Context(), "a"))
		<-time.After(time.Second)
		close(s.cue)
		test(s)
	})
}

func just(c conduct) func(*stage) conduct { return func(*stage) conduct { return c } }

func hangs(s *stage) conduct { return func(*run) { <-s.t.Context().Done() } }

// awaitJobs waits until that many jobs have begun, and returns how long that took.
func (s *stage) awaitJobs(jobs int, within time.Duration) time.Duration {
	s.t.Helper()
	began := time.Now()
	if !testenv.Await(within, time.Millisecond, func() bool { return s.jobsBegun() >= jobs }) {
		s.t.Fatalf("%d jobs have begun after %v, want %d", s.jobsBegun(), within, jobs)
	}
	return time.Since(began)
}

// expect checks after a while that one job runs, how many have begun, and how many were overdue.
func (s *stage) expect(jobs int, overdue int64) {
	s.t.Helper()
	<-time.After(20 * time.Second)
	if s.jobsBegun() != jobs || s.overdue.Load() != overdue || len(s.valid()) != 1 {
		s.t.Errorf("%d jobs, %d overdue, valid on %v; want %d and %d",
			s.jobsBegun(), s.overdue.Load(), s.valid(), jobs, overdue)
	}
}

// blip makes the answers to the leader late for a moment, which ends its job's term but not its own.
func (c *contest) blip() {
	c.SetLatency(60 * time.Millisecond)
	<-time.After(400 * time.Millisecond)
	c.SetLatency(time.Millisecond)
	<-time.After(300 * time.Millisecond)
}

// loseTerm has the first job lose its term, while a stays the leader or is elected again.
var loseTerm = map[string]func(*stage){
	"late heartbeat": func(s *stage) {
		term := s.a.Status().Term
		if s.blip(); s.a.Status().Term != term || s.overdue.Load() != 1 {
			s.t.Fatal("the leader has changed, or the job has kept its term")
		}
	},
	"elected again": func(s *stage) { // only a has the last entry, and c stays away
		term := s.a.Status().Term
		s.Member("b").Cut()
		s.Member("c").Cut()
		s.a.Submit(context.Background(), nil, func(any, error) {})
		<-time.After(time.Second)
		s.Member("b").Heal()
		<-time.After(time.Second)
		if s.Member("c").Heal(); s.a.Leader() != "a" || s.a.Status().Term == term {
			s.t.Fatal("a was not elected again")
		}
	},
}

func (s *stage) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	s.t.Cleanup(cancel)
	return ctx
}

// probe returns the status with which a member answers at a path of its Handler.
func probe(n *Node, path string) int {
	r := httptest.NewRecorder()
	n.Handler().ServeHTTP(r, httptest.NewRequest("GET", "/"+path, nil))
	return r.Code
}

func cancelled(parent context.Context) context.Context {
	ctx, cancel := context.WithCancel(parent)
	cancel()
	return ctx
}

// plannedStops are those that wait for a's job as long as they may.
var plannedStops = map[string]func(*stage) error{
	"Close":            func(s *stage) error { return s.a.Close(context.Background()) },
	"Close in an hour": func(s *stage) error { return s.a.Close(s.within(time.Hour)) },
	"Close, cancelled": func(s *stage) error { return s.a.Close(cancelled(s.t.Context())) },
	"Close, signal":    func(s *stage) error { return s.a.Close(s.signal["a"]()) },
	"Transfer":         func(s *stage) error { return s.a.Transfer(s.t.Context(), "") },
	"Transfer at b":    func(s *stage) error { return s.b.Transfer(s.t.Context(), "c") },
	"Remove":           func(s *stage) error { return s.a.Remove(s.t.Context(), "a") },
	"Remove at b":      func(s *stage) error { return s.b.Remove(s.t.Context(), "a") },
	"Transfer, signal": func(s *stage) error { // Lead would hand over to the first of two equals
		time.AfterFunc(time.Millisecond, func() { s.signal["a"]() })
		s.SetLatency(10 * time.Millisecond)
		if memberID("b") < memberID("c") {
			return s.b.Transfer(s.t.Context(), "c")
		}
		return s.b.Transfer(s.t.Context(), "b")
	},
	"Transfer given up": func(s *stage) error {
		if err := s.b.Transfer(s.within(time.Second), "c"); !errors.Is(err, ErrUnknown) {
			return errors.Join(errors.New("the outcome is not unknown"), err)
		}
		return nil
	},
}

// lastWrite is a job that writes once more, three seconds after its context has ended.
func lastWrite(s *stage) conduct {
	return func(r *run) {
		slow(3 * time.Second)(r)
		if _, err := r.node.ProposeIn(context.WithoutCancel(r), r.term, []byte("last")); err != nil || r.term.Valid() {
			s.t.Errorf("the last write: %v; the term is valid: %v", err, r.term.Valid())
		}
	}
}

// Goal: at each planned stop the job has time for its last write, and one other job follows without an overlap.
func TestStop_WaitsForTheJob(t *testing.T) {
	for name, stop := range plannedStops {
		t.Run(name, func(t *testing.T) {
			withJob(t, lastWrite, func(s *stage) {
				succeed(s.t, stop(s))
				s.expect(2, 0)
			})
		})
	}
}

// Goal: a stop waits also for a job that has lost its term before, while its member leads.
func TestStop_WaitsForAnOverdueJob(t *testing.T) {
	for name, lose := range loseTerm {
		t.Run(name, func(t *testing.T) {
			withJob(t, just(slow(5*time.Second)), func(s *stage) {
				lose(s)
				succeed(s.t, s.a.Close(s.t.Context()))
				s.expect(2, 1)
			})
		})
	}
}

// Goal: a job that never returns holds up a stop for 8 s, is reported once, and is followed by another.
func TestStop_OutlastsAHungJob(t *testing.T) {
	for name, stop := range plannedStops {
		t.Run(name, func(t *testing.T) {
			withJob(t, hangs, func(s *stage) {
				began := time.Now()
				succeed(s.t, stop(s))
				if s.awaitJobs(2, 8*time.Second); time.Since(began) > 8300*time.Millisecond {
					s.t.Errorf("the next job begins after %v", time.Since(began))
				}
				s.expect(2, 1)
			})
		})
	}
}

// Goal: a stop waits no longer than its caller allows, or than its member leads.
func TestStop_IsCutShort(t *testing.T) {
	for name, c := range map[string]struct {
		stop  func(*stage) error
		takes time.Duration // and up to a second more
	}{
		"expired":  {func(s *stage) error { return s.a.Close(s.within(0)) }, 0},
		"deadline": {func(s *stage) error { return s.a.Close(s.within(2 * time.Second)) }, 2 * time.Second},
		"cancelled, with a deadline": {func(s *stage) error {
			return s.a.Close(cancelled(s.within(2 * time.Second)))
		}, 2 * time.Second},
		"cancelled meanwhile": {func(s *stage) error {
			ctx, cancel := context.WithCancel(s.t.Context())
			time.AfterFunc(2*time.Second, cancel)
			return s.a.Close(ctx)
		}, 2 * time.Second},
		"a second Close": {func(s *stage) error {
			time.AfterFunc(2*time.Second, func() { _ = s.a.Close(s.within(0)) })
			return s.a.Close(s.t.Context())
		}, 2 * time.Second},
		"Close, cut off": {func(s *stage) error { s.Member("a").Cut(); return s.a.Close(s.t.Context()) }, 0},
		"Transfer, cut off": {func(s *stage) error {
			time.AfterFunc(time.Second, s.Member("a").Cut)
			return s.b.Transfer(s.t.Context(), "c")
		}, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withJob(t, hangs, func(s *stage) {
				s.excuse("a")
				began := time.Now()
				succeed(s.t, c.stop(s))
				if s.awaitJobs(2, time.Second); time.Since(began) < c.takes || time.Since(began) > c.takes+time.Second {
					s.t.Errorf("the next job begins after %v, want %v", time.Since(began), c.takes)
				}
			})
		})
	}
}

// selfStops are the calls by which a job can stop its own member.
var selfStops = map[string]func(context.Context, *run) error{
	"Close":    func(ctx context.Context, r *run) error { return r.node.Close(ctx) },
	"Transfer": func(ctx context.Context, r *run) error { return r.node.Transfer(ctx, "") },
	"Remove":   func(ctx context.Context, r *run) error { return r.node.Remove(ctx, r.name) },
}

// Goal: a job that stops its member waits for itself only if it passes a context that is not its own.
func TestStop_ByTheJobItself(t *testing.T) {
	for how, c := range map[string]struct {
		ctx    func(*run) context.Context
		within time.Duration
	}{
		"its own":       {func(r *run) context.Context { return r }, time.Second},
		"WithoutCancel": {func(r *run) context.Context { return context.WithoutCancel(r) }, time.Second},
		"another":       {func(*run) context.Context { return context.Background() }, 9 * time.Second},
	} {
		for name, call := range selfStops {
			t.Run(name+" with "+how, func(t *testing.T) {
				var result chan error
				withJob(t, func(s *stage) conduct {
					result = make(chan error, 1) // in virtual time
					return func(r *run) { <-s.cue; s.excuse("a"); result <- call(c.ctx(r), r) }
				}, func(s *stage) {
					s.awaitJobs(2, c.within)
					ends := how == "its own" && name != "Close" // the stop ends the call's context
					if err := <-result; (err != nil) != ends || ends && !errors.Is(err, ErrUnknown) {
						s.t.Errorf("the call returns %v", err)
					}
					if <-time.After(5 * time.Second); hasMember(s.b, "a") == (name == "Remove") {
						s.t.Errorf("the members are %v", s.b.Members())
					}
				})
			})
		}
	}
}

// Goal: a job that is being stopped can make such a call too, without waiting for the stop that waits for it.
func TestStop_ByAJobThatIsBeingStopped(t *testing.T) {
	for _, outer := range []string{"Close", "Transfer at b"} {
		for name, call := range selfStops {
			t.Run(outer+", "+name, func(t *testing.T) {
				withJob(t, func(s *stage) conduct {
					return func(r *run) { <-r.Done(); s.excuse("a"); _ = call(context.WithoutCancel(r), r) }
				}, func(s *stage) {
					s.Tasks.Go(func() { _ = plannedStops[outer](s) }) // the job's call may overtake it
					s.awaitJobs(2, time.Second)
				})
			})
		}
	}
}

// Goal: a job that looks only at Term.Valid, or returns at once, delays no stop.
func TestStop_IsQuickIfTheJobIs(t *testing.T) {
	looksAtValid := func(r *run) {
		for r.term.Valid() {
			<-time.After(time.Millisecond)
		}
	}
	for _, job := range []conduct{prompt, looksAtValid} {
		withJob(t, just(job), func(s *stage) {
			s.Tasks.Go(func() { s.Close("a") })
			if took := s.awaitJobs(2, time.Second); took > s.a.cfg.StopGrace+15*time.Millisecond {
				s.t.Errorf("the next job begins after %v", took)
			}
		})
	}
}

// Goal: a request that moves no leadership leaves the job alone, and a refusal gives its reason.
func TestStop_RefusalLeavesTheJobAlone(t *testing.T) {
	toC := func(before func(*stage)) func(*stage) error {
		return func(s *stage) error { before(s); return s.b.Transfer(s.t.Context(), "c") }
	}
	alone := func(s *stage) {
		succeed(s.t, s.a.Remove(s.t.Context(), "b"), s.a.Remove(s.t.Context(), "c"))
	}
	for name, c := range map[string]struct {
		ask  func(*stage) error
		want string
	}{
		"to the leader":     {func(s *stage) error { return s.b.Transfer(s.t.Context(), "a") }, ""},
		"remove a follower": {func(s *stage) error { return s.a.Remove(s.t.Context(), "c") }, ""},
		"close a follower":  {func(s *stage) error { return s.c.Close(s.t.Context()) }, ""},
		"to the dead":       {toC(func(s *stage) { s.Member("c").Kill() }), "c is down"},
		"to the closed":     {toC(func(s *stage) { s.Close("c"); <-time.After(time.Minute) }), "c is down"},
		"to the cut off":    {toC(func(s *stage) { s.Member("c").Cut() }), "c is down"},
		"to a hung disk":    {toC(func(s *stage) { s.hung.Store(true) }), "c is stuck"},
		"to a hung machine": {toC(func(s *stage) {
			p := new(program)
			p.apply.set(func() { <-s.t.Context().Done() })
			s.Open("c", p, fixedTimeout)
			_, _ = s.a.Propose(s.t.Context(), nil)
			<-time.After(20 * time.Second)
		}), "c is stuck"},
		"to a newcomer": {func(s *stage) error {
			_, err := s.a.Add(s.t.Context(), "d", "d:1")
			succeed(s.t, err)
			return s.a.Transfer(s.t.Context(), "d")
		}, "d does not vote"},
		"from one": {func(s *stage) error { alone(s); return s.a.Transfer(s.t.Context(), "") }, "only member"},
		"the last": {func(s *stage) error { alone(s); return s.a.Remove(s.t.Context(), "a") }, "only member"},
	} {
		t.Run(name, func(t *testing.T) {
			withJob(t, just(prompt), func(s *stage) {
				err := c.ask(s)
				if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
					s.t.Errorf("got %v, want %q", err, c.want)
				}
				s.expect(1, 0)
			})
		})
	}
}

// Goal: a transfer waits for a successor that is just starting, as in a rolling restart.
func TestTransfer_ToAMemberThatStarts(t *testing.T) {
	withJob(t, just(prompt), func(s *stage) {
		s.Close("c")
		<-time.After(time.Minute)
		done := make(chan error)
		go func() { done <- s.b.Transfer(s.t.Context(), "c") }()
		<-time.After(200 * time.Millisecond)
		s.enter("c", fixedTimeout)
		succeed(s.t, <-done)
		s.expect(2, 0)
	})
}

// Goal: a job runs again after a transfer that fails once the job was stopped, even if that job hangs.
// Method: the successor dies during the wait.
func TestTransfer_FailsAfterTheWait(t *testing.T) {
	for overdue, first := range []func(*stage) conduct{just(slow(3 * time.Second)), hangs} {
		withJob(t, first, func(s *stage) {
			time.AfterFunc(time.Second, s.Member("c").Kill)
			began := time.Now()
			if err := s.b.Transfer(s.t.Context(), "c"); err == nil {
				s.t.Error("the transfer succeeds")
			}
			s.awaitJobs(2, 12*time.Second-time.Since(began))
			s.expect(2, int64(overdue))
		})
	}
}

// Goal: one Transfer moves leadership once. Method: the job returns just when the caller repeats its request.
func TestTransfer_MovesLeadershipOnce(t *testing.T) {
	for d := 700 * time.Millisecond; d < 730*time.Millisecond; d += 2 * time.Millisecond {
		withJob(t, just(slow(d)), func(s *stage) {
			term := s.a.Status().Term
			succeed(s.t, s.a.Transfer(s.t.Context(), ""))
			if <-time.After(2 * time.Second); s.a.Status().Term != term+1 {
				s.t.Errorf("the job needs %v: %d elections", d, s.a.Status().Term-term)
			}
		})
	}
}

// Goal: a job that needs 5 s after it has lost its term is not taken for hung, and one that hangs is after 8 s.
func TestLead_HungJobGivesWay(t *testing.T) {
	for name, lose := range loseTerm {
		t.Run(name+", slow", func(t *testing.T) {
			withJob(t, just(slow(5*time.Second)), func(s *stage) {
				lose(s)
				if testenv.Await(10*time.Second, time.Second/10, func() bool { return s.a.Status().Problem != "" }) {
					s.t.Errorf("a has the problem %q", s.a.Status().Problem)
				}
				s.expect(2, 1)
			})
		})
		t.Run(name+", hung", func(t *testing.T) {
			withJob(t, hangs, func(s *stage) {
				lose(s)
				s.awaitJobs(2, 9*time.Second)
				s.expect(2, 1)
			})
		})
	}
}

// Goal: a long election timeout does not keep a free member from asking a leader that runs no job.
func TestLead_AsksSoonAtALongTimeout(t *testing.T) {
	bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
		for name := range w.Peers {
			w.Open(name, nil, Config{ElectionTimeout: 10 * time.Second, StopGrace: 30 * time.Millisecond})
		}
		<-time.After(time.Minute)
		succeed(t, w.Nodes["a"].Transfer(t.Context(), "a"))
		began := time.Now()
		succeed(t, w.Nodes["b"].Lead(t.Context(), func(context.Context, Term) error {
			if took := time.Since(began); took > 5*time.Second {
				t.Errorf("the job begins after %v", took)
			}
			return nil
		}))
	})
}

// Goal: while a job hangs, its member is unhealthy, but ready and alive. Method: one hangs on each member.
func TestLead_HungJobsFailHealth(t *testing.T) {
	var released atomic.Bool
	hang := func(r *run) { <-r.Done(); testenv.Await(time.Hour, time.Second, released.Load) }
	withJob(t, just(hang), func(s *stage) {
		s.with(func() { s.conduct = func(job int) conduct { return []conduct{hang, prompt}[min(job/3, 1)] } })
		expect := func(health int) {
			s.t.Helper()
			<-time.After(5 * time.Second)
			for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
				n := s.Nodes[name]
				if probe(n, "health") != health || probe(n, "readyz") != 200 || probe(n, "livez") != 200 {
					s.t.Errorf("%s has the problem %q, want health %d", name, n.Status().Problem, health)
				}
			}
		}
		for _, to := range []string{"b", "c", "a"} {
			succeed(s.t, s.a.Transfer(s.t.Context(), to))
			<-time.After(time.Second)
		}
		expect(503)
		released.Store(true)
		expect(200)
		s.expect(4, 3)
	})
}

func TestTimeToReturn_CountsFromTheEndOfTheTerm(t *testing.T) {
	ended := time.Now()
	for _, c := range []struct {
		ended       *time.Time
		later, want time.Duration
	}{
		{nil, time.Hour, 8 * time.Second},
		{&ended, 0, 8 * time.Second},
		{&ended, 5 * time.Second, 3 * time.Second},
		{&ended, 8 * time.Second, 0},
		{&ended, time.Hour, 0},
	} {
		if got := timeToReturn(c.ended, ended.Add(c.later)); got != c.want {
			t.Errorf("%v after %v: %v, want %v", c.later, c.ended, got, c.want)
		}
	}
}
