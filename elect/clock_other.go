//go:build !linux

package elect

import (
	"cmp"
	"sync"
	"time"

	"veche/internal/rules/election"
)

// clock is Go's monotonic clock plus the forward jumps of the wall clock, which show a suspend.
type clock struct {
	mu     sync.Mutex // guards: last, passed
	last   time.Time
	passed time.Duration
}

func (c *clock) now() election.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	last := cmp.Or(c.last, now)
	step := now.Sub(last)
	if wall := now.Round(0).Sub(last); wall > step+time.Millisecond { // less is rounding
		step = wall
	}
	c.last, c.passed = now, c.passed+step
	return election.Time(c.passed) + 1
}
