package etcdapi

import (
	"slices"
	"testing"
	"time"
)

// Goal: a client that keeps coming back to a useless member is soon sent away again.
// A watch stays in the end for long enough to learn that there is no other member.
func TestKeptFor_GrowsOnlyForAWatch(t *testing.T) {
	for watches, want := range map[bool][]float64{false: {0, 0.25, 0.5, 0.75, 1}, true: {0, 0.25, 1.25, 6.25, 11.25}} {
		var got []float64
		for now, connected := time.Duration(0), -time.Hour; len(got) < len(want); now += 50 * time.Millisecond {
			if now-connected >= keptFor(watches, connected) {
				got, connected = append(got, now.Seconds()), now
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with a watch (%v), connections end after %v s", watches, got)
		}
	}
}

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
