package testenv

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// bubbles counts the bubbles that keep the process on one processor.
var bubbles struct {
	sync.Mutex
	open       int
	processors int // what the process had before the first
}

// Bubble runs a test in virtual time, as synctest.Test does.
//
// All timers of a bubble share one context of the race detector, which crashes if two of them fire
// at once (go.dev/issue/78156). Any library can cause that by starting a timer that is already due.
// A timer is never preempted, so with the detector the process has one processor meanwhile.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if racing {
		bubbles.Lock()
		if bubbles.open++; bubbles.open == 1 {
			bubbles.processors = runtime.GOMAXPROCS(1)
		}
		bubbles.Unlock()
		defer func() {
			bubbles.Lock()
			defer bubbles.Unlock()
			if bubbles.open--; bubbles.open == 0 {
				runtime.GOMAXPROCS(bubbles.processors)
			}
		}()
	}
	synctest.Test(t, test)
}
