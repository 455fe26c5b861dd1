package veche

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// contest is a cluster whose members all lead if they can. It fails the test if two do so at once.
type contest struct {
	*cluster
	frozen  atomic.Pointer[string]
	overdue atomic.Int64 // calls of Config.Overdue
	looks   int
	dirs    map[string]string                 // of the members that were added later
	signal  map[string]func() context.Context // ends the context of a member's Lead, and returns it

	mu      sync.Mutex            // guards: all below
	conduct func(job int) conduct // chooses what each job does, from job 0 on; if it is nil, all are prompt
	lenient bool                  // a fault lasts, so a job whose context has ended may be overlapped
	terms   map[string]Term
	runs    []*run // the jobs that have not returned
	tokens  []uint64
}

// A run is one job, with its context.
type run struct {
	context.Context
	name string
	node *Node
	term Term

	// Guarded by contest.mu:
	ended   time.Time // when the context did
	excused bool      // another job may overlap it at any time
}

// A conduct is the body of a job.
type conduct func(*run)

func prompt(r *run) { <-r.Done() }

// slow returns a job that needs some time after its context has ended.
func slow(d time.Duration) conduct {
	return func(r *run) { <-r.Done(); <-time.After(d) }
}

func newContest(w *cluster, cfg Config) *contest {
	c := &contest{cluster: w, terms: map[string]Term{}, dirs: map[string]string{}}
	c.signal = map[string]func() context.Context{}
	for name := range w.Peers {
		c.enter(name, cfg)
	}
	return c
}

// enter opens a member, and has it call Lead.
func (c *contest) enter(name string, cfg Config) {
	c.excuse(name) // its earlier process has ended
	cfg.Overdue = func() { c.overdue.Add(1) }
	c.lead(name, c.OpenIn(cmp.Or(c.dirs[name], "data"), name, c.Peers, &list{}, cfg))
}

// lead has a member call Lead, with a context that c.signal[name] ends.
func (c *contest) lead(name string, n *Node) {
	ctx, cancel := context.WithCancel(c.T.Context())
	c.signal[name] = func() context.Context { cancel(); return ctx }
	c.Tasks.Go(func() {
		_ = n.Lead(ctx, func(ctx context.Context, term Term) error {
			c.job(&run{Context: ctx, name: name, node: n, term: term})
			return nil
		})
	})
}

// job runs a job, and checks that it overlaps none that is owed more time.
func (c *contest) job(r *run) {
	c.mu.Lock()
	c.terms[r.name], c.tokens = r.term, append(c.tokens, r.term.Token())
	for _, o := range c.runs {
		frozen := c.frozen.Load()
		switch {
		case o.excused, c.lenient && !o.ended.IsZero():
		case frozen != nil && o.name == *frozen: // it cannot know
		case !o.ended.IsZero() && time.Since(o.ended) >= 8*time.Second:
		default:
			c.T.Errorf("the job of %s begins while that of %s runs, whose context ended at %v", r.name, o.name, o.ended)
		}
	}
	c.runs = append(c.runs, r)
	conduct := prompt
	if c.conduct != nil {
		conduct = c.conduct(len(c.tokens) - 1)
	}
	c.mu.Unlock()
	context.AfterFunc(r, func() { c.with(func() { r.ended = time.Now() }) })
	conduct(r)
	c.with(func() { c.runs = slices.DeleteFunc(c.runs, func(o *run) bool { return o == r }) })
}

func (c *contest) with(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// excuse lets other jobs overlap those that run on a member now.
func (c *contest) excuse(name string) {
	c.with(func() {
		for _, r := range c.runs {
			r.excused = r.excused || r.name == name
		}
	})
}

// running returns the job that runs in a node, or nil.
func (c *contest) running(n *Node) (r *run) {
	c.with(func() {
		if k := slices.IndexFunc(c.runs, func(r *run) bool { return r.node == n }); k >= 0 {
			r = c.runs[k]
		}
	})
	return r
}

// valid returns the members whose terms are valid now. Those of a frozen one are not asked: it
// could not act upon the answer.
func (c *contest) valid() (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, term := range c.terms {
		if f := c.frozen.Load(); (f == nil || *f != name) && term.Valid() {
			names = append(names, name)
		}
	}
	if c.looks++; len(names) > 1 {
		c.T.Errorf("the terms of %v are valid at once", names)
	}
	return names
}

// awaitJob waits for a valid term, and returns whose it is.
func (c *contest) awaitJob() string { return c.awaitOther("") }

// awaitOther waits for a valid term of another member.
func (c *contest) awaitOther(than string) string {
	for range 60_000 {
		if v := c.valid(); len(v) == 1 && v[0] != than {
			return v[0]
		}
		<-time.After(time.Millisecond)
	}
	c.T.Fatal("no member leads for a minute")
	return ""
}
