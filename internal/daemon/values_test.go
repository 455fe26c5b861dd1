package daemon

import "testing"

// Goal: the garbage collector saves memory up to a few GiB, and is never lazier than Go's default.
func TestGCPercent_GrowsWithTheStore(t *testing.T) {
	for large, want := range map[int64]int{0: 25, 1 << 30: 25, 2 << 30: 50, 12 << 30: 100, 1 << 50: 100} {
		if got := gcPercent(large); got != want {
			t.Errorf("%d bytes: %d, want %d", large, got, want)
		}
	}
}

// Goal: only packed history makes collections more frequent, and their cost grows no faster than the allocations.
func TestGCPercent_GivesPackedHistoryLessGarbage(t *testing.T) {
	for name, c := range map[string]struct {
		live, versions int64
		want           int
	}{
		"before the first collection":   {0, 0, 100},
		"many keys and no history":      {1 << 30, 0, 100},
		"many keys and a little":        {1 << 30, 1_000_000, 100},
		"a heap below the ballast":      {14 << 20, 100_000, 100},
		"half of the heap is history":   {27 << 20, 400_000, 70},
		"nearly all of it is history":   {150 << 20, 4_000_000, 40},
		"just after loading a snapshot": {60 << 20, 40_000_000, 35},
	} {
		if got := gcPercentWithHistory(c.live, c.versions); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
