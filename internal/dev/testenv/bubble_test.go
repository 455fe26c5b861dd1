package testenv

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Goal: the race detector survives timers that are due at once, and the process gets its processors back.
// Method: several goroutines start many such timers. With synctest.Test and -race, this crashes.
func TestBubble_SurvivesDueTimers(t *testing.T) {
	const goroutines, timers = 8, 20_000
	before := runtime.GOMAXPROCS(0)
	var fired atomic.Int64
	Bubble(t, func(*testing.T) {
		var all sync.WaitGroup
		for range goroutines {
			all.Go(func() {
				for range timers {
					<-time.After(0)
				}
				fired.Add(timers)
			})
		}
		all.Wait()
	})
	if after := runtime.GOMAXPROCS(0); fired.Load() != goroutines*timers || after != before {
		t.Errorf("%d timers fired; the process had %d processors and has %d", fired.Load(), before, after)
	}
}
