package etcdapi

import (
	"testing"
	"time"
)

// Goal: a thousand clients may come back at once, and then a hundred a second.
func TestReturns_AreLimited(t *testing.T) {
	var r returns
	for _, x := range []struct{ second, want int64 }{{0, 1000}, {1, 100}, {2, 100}, {100, 1000}} {
		allowed := int64(0)
		for r.allow(time.Unix(x.second, 0)) && allowed <= x.want {
			allowed++
		}
		if allowed != x.want {
			t.Errorf("after %d s, %d are sent away, want %d", x.second, allowed, x.want)
		}
	}
}

// Goal: connections from before the trouble are not limited, so any number of clients leave a failed member at once.
func TestReturns_BeginWithTheTrouble(t *testing.T) {
	var r returns
	for _, x := range []struct{ second, leaderless, want time.Duration }{
		{100, 0, 0}, {108, 0, 8}, {116, 0, 16}, {117, 2, 2}, {130, 0, 0},
	} {
		if got := r.troubledFor(time.Unix(int64(x.second), 0), x.leaderless*time.Second); got != x.want*time.Second {
			t.Errorf("at %d s, the trouble has lasted for %v, want %d s", x.second, got, x.want)
		}
	}
}
