//go:build system

package library

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"veche"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// beBusy leads with a job of so many goroutines that never wait. It writes when each job began,
// and when its context was last seen alive.
func beBusy(n *veche.Node, name string, goroutines int) error {
	out := json.NewEncoder(os.Stdout)
	return n.Lead(context.Background(), func(ctx context.Context, t veche.Term) error {
		began, alive := time.Now().UnixNano(), make([]int64, goroutines)
		_ = out.Encode(sight{name, t.Token(), false, began, began})
		var working sync.WaitGroup
		for k := range alive {
			working.Go(func() {
				var last int64
				for now := time.Now(); ctx.Err() == nil; now = time.Now() {
					last = now.UnixNano()
				}
				alive[k] = last
			})
		}
		working.Wait()
		return out.Encode(sight{name, t.Token(), true, began, slices.Max(alive)})
	})
}

// BenchmarkLead_BusyJob runs a job of 32 busy goroutines on two processors, with no settings. It
// counts the jobs of the first 12 s and of the following minute. Outside make bench it runs for 3 s.
func BenchmarkLead_BusyJob(b *testing.B) {
	first, rest := testenv.Pick(2*time.Second, 12*time.Second), testenv.Pick(time.Second, time.Minute)
	c := testbed.Options{Program: testenv.Self(b), Starter: []string{"env", "GOMAXPROCS=2"}}.Processes(b, 0)
	members, seen := watchMembers(c, memberSettings{Busy: 32}, nil)
	seen.next(0)
	measure := sync.OnceFunc(func() { <-time.After(first + rest) }) // one run is the measurement
	for b.Loop() {
		measure()
	}
	over := time.Now().UnixNano()
	for _, p := range members {
		p.Kill()
	}
	all := slices.DeleteFunc(seen.end(), func(s sight) bool { return s.From > over }) // the kills begin further jobs
	var early, late int
	for _, s := range all {
		if !s.Job && s.From-all[0].From <= int64(first) {
			early++
		} else if !s.Job {
			late++
		}
	}
	compareSights(b, all, nil)
	b.ReportMetric(float64(early), "jobs-at-first")
	b.ReportMetric(float64(late), "jobs-later")
	if early > 3 || late > 0 {
		testenv.TooSlow(b, "%d jobs in the first %v and %d later, want at most 3 and none", early, first, late)
	}
}
