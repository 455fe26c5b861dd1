//go:build system

package host

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"
)

// Goal: however a Host is stopped, every call returns, with one of the errors in errors.go,
// and what was acknowledged is on the disk. Method: three Hosts with writes, reads,
// canceled requests and transfers; two goroutines stop each Host meanwhile; goleak looks
// for goroutines that are left. The clock is real, so that deadlines pass in the middle of calls.
func TestHost_StopAmidEverything(t *testing.T) {
	ctx := timeLimit(t)
	v := newTown(t, 3, func(c *Config) { c.SnapshotBytes = 2000 })
	v.startAll()
	v.leader(ctx)

	var mu sync.Mutex // guards: acked
	acked := map[string]bool{}
	promised := func(err error) bool {
		for _, e := range []error{nil, ErrNoLeader, ErrOverloaded, ErrUnknown, ErrStopped, context.DeadlineExceeded} {
			if errors.Is(err, e) {
				return true
			}
		}
		return false
	}
	var calls sync.WaitGroup
	var busy sync.WaitGroup // until each caller has been answered some times
	for _, s := range v.seats {
		h := s.h
		busy.Add(4)
		for c := range 4 {
			calls.Go(func() {
				for k := 0; ; k++ {
					brief, cancel := context.WithTimeout(ctx, []time.Duration{time.Microsecond, time.Millisecond, time.Second}[k%3])
					command := fmt.Sprint(s.id, "-", c, "-", k)
					_, err := h.Propose(brief, []byte(command))
					if err == nil {
						mu.Lock()
						acked[command] = true
						mu.Unlock()
					}
					read := h.Read(brief, func(StateMachine) {})
					cancel()
					if !promised(err) || !promised(read) {
						t.Errorf("propose: %v, read: %v", err, read)
					}
					if k == 6 {
						busy.Done()
					}
					if errors.Is(err, ErrStopped) && k >= 6 {
						return
					}
				}
			})
		}
		calls.Go(func() {
			for {
				changed := h.Changed()
				_ = h.Transfer(ctx, 0) // most do not lead, or no longer
				select {
				case <-changed:
				case <-h.Done():
					return
				}
			}
		})
	}
	busy.Wait()
	var stops sync.WaitGroup
	for _, s := range v.seats {
		for range 2 {
			stops.Go(func() {
				if err := s.h.Stop(ctx); err != nil {
					t.Errorf("stop: %v", err)
				}
			})
		}
	}
	stops.Wait()
	calls.Wait()
	for _, s := range v.seats {
		_ = s.log.Close()
		v.start(s)
	}
	if err := v.leader(ctx).h.Read(ctx, func(sm StateMachine) {
		for command := range acked {
			if n := sm.(*tally).times(command); n != 1 {
				t.Errorf("%s was acknowledged and is there %d times", command, n)
			}
		}
	}); err != nil {
		t.Fatal(err)
	}
}
