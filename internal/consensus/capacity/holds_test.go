package capacity

import "testing"

// Goal: a hold ends if the disk needs its room or its reader has stalled, and a slow reader on a roomy disk
// finishes. Method: a table.
func TestHold_GivesWay(t *testing.T) {
	const mib, gib, hour = 1 << 20, 1 << 30, 3_600_000
	for name, c := range map[string]struct {
		hold Hold
		want bool
	}{
		"no garbage":             {Hold{IdleMillis: hour, Short: true}, false},
		"short, just begun":      {Hold{Garbage: gib / 2, KeptMillis: 500, Short: true}, false},
		"short":                  {Hold{Garbage: 1, KeptMillis: 1000, Store: gib, Short: true}, true},
		"slow, large store":      {Hold{Garbage: 10 * gib, KeptMillis: hour, IdleMillis: 5000, Store: 8 * gib}, false},
		"slow, small store":      {Hold{Garbage: 500 * mib, KeptMillis: hour, Store: 20 * mib}, false},
		"slow, overtaken":        {Hold{Garbage: 17 * gib, KeptMillis: hour, Store: 8 * gib}, true},
		"paused, little garbage": {Hold{Garbage: gib, KeptMillis: hour, IdleMillis: 20_000, Store: 8 * gib}, false},
		"paused, much garbage":   {Hold{Garbage: 40 * mib, KeptMillis: 100, IdleMillis: 10_000, Store: 20 * mib}, true},
		"stalled":                {Hold{Garbage: 1, KeptMillis: 100, IdleMillis: 60_000, Store: gib}, true},
	} {
		if got := c.hold.GivesWay(); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
