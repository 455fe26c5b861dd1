package veche

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// contest is a cluster whose members all lead if they can. It fails the test if two do so at once.
type contest struct {
	*cluster
	frozen atomic.Pointer[string]
	looks  int

	mu     sync.Mutex // guards: all below
	terms  map[string]Term
	jobs   []string // that run
	tokens []uint64
}

func newContest(w *cluster, cfg Config) *contest {
	c := &contest{cluster: w, terms: map[string]Term{}}
	for name := range w.Peers {
		c.enter(name, cfg)
	}
	return c
}

// enter opens a member, and has it call Lead.
func (c *contest) enter(name string, cfg Config) {
	n, ctx := c.Open(name, &list{}, cfg), c.T.Context()
	c.Tasks.Go(func() {
		_ = n.Lead(ctx, func(ctx context.Context, term Term) error { return c.job(ctx, name, term) })
	})
}

// job notes that it runs until its context ends.
func (c *contest) job(ctx context.Context, name string, term Term) error {
	c.mu.Lock()
	c.terms[name] = term
	c.tokens = append(c.tokens, term.Token())
	others := slices.DeleteFunc(slices.Clone(c.jobs), func(o string) bool {
		f := c.frozen.Load()
		return f != nil && o == *f // it cannot know
	})
	if len(others) > 0 {
		c.T.Errorf("the job of %s begins while that of %v runs", name, others)
	}
	c.jobs = append(c.jobs, name)
	c.mu.Unlock()
	<-ctx.Done()
	c.mu.Lock()
	c.jobs = slices.DeleteFunc(c.jobs, func(o string) bool { return o == name })
	c.mu.Unlock()
	return nil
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
