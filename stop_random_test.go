package veche

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

var stopSeeds = flag.Int("stops", 10, "seeds of each test of random stops")

// Goal: with planned stops alone, no job overlaps one that returns within 5 s. Method: see deploys.
func TestLead_NeverTwoAtRandomStops(t *testing.T) { randomStops(t, false) }

// Goal: with hung jobs and faults too, a cluster with a quorum and a free member is never without a job for 15 s.
func TestLead_AlwaysOneAtRandomFaults(t *testing.T) { randomStops(t, true) }

func randomStops(t *testing.T, faults bool) {
	first, seen, longest := testenv.Seed(t), map[string]int{}, time.Duration(0)
	for seed := first; seed < first+uint64(testenv.Size(*stopSeeds)); seed++ {
		bed.Virtual(t, "a b c", func(t *testing.T, w *cluster) {
			d := newDeploys(w, seed, faults, seen)
			for range 12 {
				d.round()
			}
			longest = max(longest, d.longest)
		})
		if t.Failed() {
			t.Fatalf("seed %d fails", seed)
		}
	}
	t.Logf("%v; at most %v without a job", seen, longest)
	if seen["stops of a slow job"] == 0 || faults && seen["hung jobs"] == 0 {
		t.Error("no stop had to wait, or no job hung")
	}
}

// deploys is a contest whose members are stopped, replaced and harmed at random, one at a time, so that it always has
// a quorum. Its jobs are prompt or slow, stop their own member, or hang. The contest looks for overlaps, and pass for
// times without a job.
type deploys struct {
	*contest
	random *rand.Rand
	cfg    Config
	faults bool
	orders chan func(*run) // for the job to carry out
	seen   map[string]int  // guarded by contest.mu

	away    string    // the member that is stopped or harmed, or ""
	served  time.Time // when a term was last valid, or no member was free
	longest time.Duration
}

func newDeploys(w *cluster, seed uint64, faults bool, seen map[string]int) *deploys {
	d := &deploys{random: rand.New(rand.NewPCG(seed, 4)), faults: faults, orders: make(chan func(*run)), seen: seen}
	d.cfg = []Config{{}, fixedTimeout}[d.random.IntN(2)]
	w.SetLatency(time.Millisecond)
	d.contest = newContest(w, d.cfg)
	jobs := rand.New(rand.NewPCG(seed, 5))
	d.with(func() { d.conduct = func(int) conduct { return d.drawJob(jobs) } })
	at := d.awaitJob()
	if <-time.After(2 * time.Second); d.random.IntN(3) == 0 {
		invitation, err := w.Nodes[at].AddNonvoter(w.T.Context(), "copy", "copy:1")
		succeed(w.T, err)
		w.Open("copy", &list{}, Config{Invitation: invitation, ElectionTimeout: d.cfg.ElectionTimeout})
	}
	d.served = time.Now()
	return d
}

// drawJob is called with contest.mu.
func (d *deploys) drawJob(random *rand.Rand) conduct {
	needs := time.Duration(random.IntN(3)) * time.Duration(random.Int64N(int64(2500*time.Millisecond)))
	if d.faults && random.IntN(3) == 0 {
		needs = time.Duration(random.Int64N(int64(90 * time.Second)))
	}
	return func(r *run) {
		select {
		case order := <-d.orders:
			order(r)
		case <-r.Done():
		}
		<-r.Done()
		select {
		case <-time.After(needs):
		case <-d.T.Context().Done():
			return
		}
		d.with(func() {
			if needs > jobEndMax {
				d.seen["hung jobs"]++
			} else if needs > time.Second && !r.excused {
				d.seen["stops of a slow job"]++
			}
		})
	}
}

func (d *deploys) pick(names ...string) string { return names[d.random.IntN(len(names))] }

func (d *deploys) voters() []string { return slices.Sorted(maps.Keys(d.Peers)) }

// pass lets time pass until done returns true, and checks that the cluster does not stay without a job.
func (d *deploys) pass(done func() bool) {
	d.T.Helper()
	free := func(name string) bool { return name != d.away && d.running(d.Nodes[name]) == nil }
	if !testenv.Await(3*time.Minute, 25*time.Millisecond, func() bool {
		if len(d.valid()) > 0 || !slices.ContainsFunc(d.voters(), free) || d.electsSlowly() {
			d.served = time.Now()
		}
		if d.longest = max(d.longest, time.Since(d.served)); d.longest > 15*time.Second {
			d.T.Fatal("a member is free, and no job has run for 15 s")
		}
		return done()
	}) {
		d.T.Fatal("a step has not ended")
	}
}

// electsSlowly reports whether the members that are not away lack a leader, and wait over a second for one. A freeze
// makes the election timeout grow, until an election alone takes more than 15 s.
func (d *deploys) electsSlowly() (slow bool) {
	for _, name := range d.voters() {
		if name == d.away {
			continue
		}
		s := d.Nodes[name].Status()
		if s.Role == RoleLeader {
			return false
		}
		slow = slow || s.ElectionTimeout > time.Second
	}
	return slow
}

func (d *deploys) wait(atMost time.Duration) {
	until := time.Now().Add(time.Duration(d.random.Int64N(int64(atMost))))
	d.pass(func() bool { return time.Now().After(until) })
}

// do makes a call, which must succeed.
func (d *deploys) do(call func(context.Context) error) {
	d.T.Helper()
	result := make(chan error, 1)
	d.Tasks.Go(func() { result <- call(d.T.Context()) })
	d.pass(func() bool { return len(result) > 0 })
	succeed(d.T, <-result)
}

// round does one thing, mostly to the member that runs the job, and then brings that member back.
func (d *deploys) round() {
	d.pass(func() bool { return len(d.valid()) == 1 })
	d.wait(time.Second)
	name := d.pick(append(slices.Repeat(d.valid(), 6), d.voters()...)...)
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(d.Nodes)), func(o string) bool { return o == name })
	other := d.Nodes[d.pick(others...)]
	if d.random.IntN(4) == 0 { // beside the step, which may make it fail
		to, after := d.pick(append(d.voters(), "")...), time.Duration(d.random.IntN(2000))*time.Millisecond
		beside := make(chan error, 1)
		time.AfterFunc(after, func() { beside <- other.Transfer(d.T.Context(), to) })
		defer d.pass(func() bool { return len(beside) > 0 })
		d.step(name, other, true)
	} else {
		d.step(name, other, false)
	}
	d.away = ""
}

// step stops or harms a member. other is the node of another one. If contested is true, a transfer is under way.
func (d *deploys) step(name string, other *Node, contested bool) {
	steps := []string{"transfer", "close", "signal", "remove", "self"}
	if d.faults {
		steps = append(steps, "cut", "freeze", "crash", "kill", "blip")
	}
	n, step := d.Nodes[name], d.pick(steps...)
	d.with(func() { d.seen[step]++ })
	d.T.Logf("%s %s at %s", step, name, time.Now().Format("15:04:05.000"))
	switch step {
	case "transfer":
		asked, to := []*Node{n, other}[d.random.IntN(2)], d.pick(append(d.voters(), "")...)
		d.do(func(ctx context.Context) error { return unless(contested || d.faults, asked.Transfer(ctx, to)) })
	case "close":
		d.away = name
		d.do(n.Close)
		d.reopen(name, d.cfg)
	case "signal":
		d.away = name
		ctx := d.signal[name]()
		d.do(func(context.Context) error { return n.Close(ctx) })
		d.reopen(name, d.cfg)
	case "remove":
		d.away = name
		d.replace(name, other)
	case "self":
		d.stopItself()
	default:
		d.harm(step, name)
	}
}

func unless(excused bool, err error) error {
	if excused {
		return nil
	}
	return err
}

// reopen starts a new process of a member, and waits until it has caught up and votes.
func (d *deploys) reopen(name string, cfg Config) {
	d.wait(2 * time.Second)
	d.enter(name, cfg)
	n := d.Nodes[name]
	d.do(func(ctx context.Context) error { return n.Read(ctx, func() {}) })
	d.pass(func() bool { s := n.host.Status(); return isVoter(&s, n.self) })
	d.wait(time.Second)
}

// replace removes a member, and adds one of the same name.
func (d *deploys) replace(name string, other *Node) {
	for hasMember(other, name) { // a transfer beside it may have it refused
		d.do(func(ctx context.Context) error { _ = other.Remove(ctx, name); return nil })
	}
	cfg := d.cfg
	d.do(func(ctx context.Context) (err error) {
		cfg.Invitation, err = other.Add(ctx, name, d.Peers[name])
		return err
	})
	d.dirs[name] = fmt.Sprint("data", d.random.Uint64())
	d.reopen(name, cfg)
}

// stopItself has the job stop its own member, with its own context.
func (d *deploys) stopItself() {
	call, detached, called := d.pick("Close", "Transfer"), d.random.IntN(2) == 0, make(chan *run, 1)
	select {
	case d.orders <- func(r *run) {
		ctx := r.Context
		if detached {
			ctx = context.WithoutCancel(r)
		}
		if detached || call == "Close" { // the call outlasts the transfer
			d.excuse(r.name)
		}
		_ = selfStops[call](ctx, r) // unknown if it ends the context
		called <- r
	}:
	default:
		return // no job runs
	}
	d.pass(func() bool { return len(called) > 0 })
	if r := <-called; call == "Close" {
		d.away = r.name
		d.do(r.node.Close)
		d.reopen(r.name, d.cfg)
	}
}

// harm makes a fault, and ends it. Any job may lose its term by it without notice, and so be overlapped.
func (d *deploys) harm(fault, name string) {
	m := d.Member(name)
	d.with(func() { d.lenient = true })
	switch d.away = name; fault {
	case "cut":
		m.Cut()
		d.wait(12 * time.Second)
		m.Heal()
	case "freeze":
		d.frozen.Store(&name)
		m.Freeze()
		d.wait(12 * time.Second)
		m.Thaw()
		d.frozen.Store(nil)
	case "crash":
		m.Crash()
		d.reopen(name, d.cfg)
	case "kill":
		m.Kill()
		d.reopen(name, d.cfg)
	case "blip":
		d.blip()
	}
	healed := time.Now()
	d.pass(func() bool { return time.Since(healed) > time.Second })
	d.with(func() {
		d.lenient = false
		for _, r := range d.runs {
			r.excused = r.excused || !r.ended.IsZero()
		}
	})
}
