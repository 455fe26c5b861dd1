package drift

import (
	"testing"
	"time"
)

// Goal: the wait is a quarter longer than the TTL. Method: a table, with a TTL that four does not divide.
func TestWait_AddsAQuarter(t *testing.T) {
	for ttl, want := range map[time.Duration]time.Duration{
		0:                      0,
		1003:                   1250,
		500 * time.Millisecond: 625 * time.Millisecond,
		2 * time.Second:        2500 * time.Millisecond,
	} {
		if got := Wait(ttl); got != want {
			t.Errorf("a TTL of %v: got %v, want %v", ttl, got, want)
		}
	}
}
