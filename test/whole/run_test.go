package whole

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"veche/internal/dev/testbed"
)

// A run is a bed with a source of draws, and counts of what has happened on it.
type run struct {
	*testbed.Cluster
	began time.Time
	draws *rand.Rand // only for the test's goroutine

	mu     sync.Mutex // guards: counts
	counts map[string]int
}

func newRun(c *testbed.Cluster, seed uint64) *run {
	return &run{Cluster: c, began: time.Now(), draws: rand.New(rand.NewPCG(seed, 1)), counts: map[string]int{}}
}

// now returns the time as the time line shows it.
func (r *run) now() time.Duration { return time.Since(r.began) }

// violated fails the test, and marks the moment on the time line.
func (r *run) violated(format string, args ...any) {
	r.Helper()
	r.Notef("VIOLATION: "+format, args...)
	r.Errorf(format, args...)
}

// saw counts a situation.
func (r *run) saw(situation string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[situation]++
}

func (r *run) count(situation string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts[situation]
}

// mustHaveSeen fails the test unless each situation has occurred.
func (r *run) mustHaveSeen(situations ...string) {
	r.Helper()
	for _, s := range situations {
		if r.count(s) == 0 {
			r.violated("the run has not seen %s", s)
		}
	}
}

// awaitMore waits until each situation has occurred once more.
func (r *run) awaitMore(situations ...string) {
	r.Helper()
	before := map[string]int{}
	for _, s := range situations {
		before[s] = r.count(s)
	}
	r.Await(func(context.Context) error {
		for s, n := range before {
			if r.count(s) == n {
				return fmt.Errorf("the run still waits for %s", s)
			}
		}
		return nil
	})
}

// repeat calls each step again and again in a goroutine of its own, until stop is called or the test ends.
func (r *run) repeat(steps ...func(*rand.Rand)) (stop func()) {
	ctx, cancel := context.WithCancel(r.Context())
	var all sync.WaitGroup
	for _, step := range steps {
		draws := rand.New(rand.NewPCG(r.draws.Uint64(), 0))
		all.Go(func() {
			for ctx.Err() == nil {
				step(draws)
				select {
				case <-time.After(upTo(draws, 400*time.Millisecond)):
				case <-ctx.Done():
				}
			}
		})
	}
	stop = func() { cancel(); all.Wait() }
	r.Cleanup(stop)
	return stop
}

func pick[T any](draws *rand.Rand, from ...T) T { return from[draws.IntN(len(from))] }

func oneIn(draws *rand.Rand, n int) bool { return draws.IntN(n) == 0 }

// upTo draws one of twenty durations. With so few, requests and faults often fall into the same instant, and race.
func upTo(draws *rand.Rand, most time.Duration) time.Duration {
	return most / 20 * time.Duration(1+draws.IntN(20))
}
