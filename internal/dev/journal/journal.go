package journal

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

// hang is how long anything is awaited.
const hang = 2 * time.Minute

// Job identifies one run of the job.
type Job struct {
	Node  int
	PID   int
	Token int64 // 0 if the contender has no tokens
}

// Term is what a job has reported.
type Term struct {
	Job
	First, Last time.Time // its steps
	Ended       bool      // its Erlang process is down
}

// Journal collects the output of all candidates.
type Journal struct {
	mu      sync.Mutex // guards: all below
	terms   []Term
	readies int
	changed chan struct{} // closed and replaced by each line
}

// New returns an empty Journal.
func New() *Journal { return &Journal{changed: make(chan struct{})} }

// Record takes a line from a node, and reports whether it was meant for the journal.
func (j *Journal) Record(node int, line string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	id := Job{Node: node}
	var micros int64
	if _, err := fmt.Sscanf(line, "step %d %d %d", &id.PID, &id.Token, &micros); err == nil {
		j.extend(id, time.UnixMicro(micros), time.UnixMicro(micros))
	} else if _, err := fmt.Sscanf(line, "ended %d", &id.Token); err == nil {
		if i := slices.IndexFunc(j.terms, func(t Term) bool { return t.Token == id.Token }); i >= 0 {
			j.terms[i].Ended = true
		}
	} else if line == "ready" {
		j.readies++
	} else {
		return false
	}
	j.announce()
	return true
}

// Sample records that a job was valid at some instant between two readings of the clock.
// Its term then counts from the end of its first sample to the beginning of its last, so First may be after Last.
func (j *Journal) Sample(id Job, before, after time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.extend(id, before, after)
	j.announce()
}

func (j *Journal) extend(id Job, before, after time.Time) {
	if i := slices.IndexFunc(j.terms, func(t Term) bool { return t.Job == id }); i >= 0 {
		j.terms[i].Last = before
	} else {
		j.terms = append(j.terms, Term{Job: id, First: after, Last: before})
	}
}

func (j *Journal) announce() {
	close(j.changed)
	j.changed = make(chan struct{})
}

// AwaitReady waits until that many nodes have started.
func (j *Journal) AwaitReady(ctx context.Context, nodes int) error {
	return j.await(ctx, "the nodes' start", func() bool { return j.readies == nodes })
}

// await waits until done, which is called with the journal locked, returns true.
func (j *Journal) await(ctx context.Context, what string, done func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, hang)
	defer cancel()
	for {
		j.mu.Lock()
		ok, changed := done(), j.changed
		j.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		}
	}
}

// Find waits for a term that matches, and returns the one that was recorded first.
func (j *Journal) Find(ctx context.Context, what string, match func(Term) bool) (found Term, err error) {
	err = j.await(ctx, what, func() bool {
		i := slices.IndexFunc(j.terms, match)
		if i >= 0 {
			found = j.terms[i]
		}
		return i >= 0
	})
	return found, err
}

// Master waits for the next step, and returns its term.
func (j *Journal) Master(ctx context.Context) (Term, error) {
	now := time.Now()
	return j.Find(ctx, "a master", func(t Term) bool { return t.Last.After(now) })
}

// Successor waits for the term after another.
func (j *Journal) Successor(ctx context.Context, old Term) (Term, error) {
	return j.Find(ctx, "the next master", func(t Term) bool { return t.First.After(old.First) })
}

// History returns all terms in the order of their first steps.
func (j *Journal) History() []Term {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.SortedFunc(slices.Values(j.terms), func(a, b Term) int { return a.First.Compare(b.First) })
}

// Vacancy returns for how long no job has run between two moments, in the longest stretch between terms.
func Vacancy(history []Term, from, to time.Time) (longest time.Duration) {
	for _, t := range history {
		if !t.First.After(to) {
			longest = max(longest, t.First.Sub(from))
			if t.Last.After(from) {
				from = t.Last
			}
		}
	}
	return longest
}

// Violations describes each term that began before an earlier one ended, or with no larger token.
func Violations(history []Term) (found []string) {
	for i, t := range history {
		for _, earlier := range history[:i] {
			if t.Token < earlier.Token && t.Last.Before(earlier.First) {
				continue // the job was paused within its only Sample, which began in time
			}
			if t.First.Before(earlier.Last) {
				found = append(found, fmt.Sprintf("%v began %v before %v ended", t.Job, earlier.Last.Sub(t.First), earlier.Job))
			} else if t.Token != 0 && t.Token <= earlier.Token {
				found = append(found, fmt.Sprintf("%v followed %v", t.Job, earlier.Job))
			}
		}
	}
	return found
}

func (j Job) String() string { return fmt.Sprintf("n%d (token %d)", j.Node+1, j.Token) }
