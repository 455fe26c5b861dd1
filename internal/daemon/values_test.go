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
