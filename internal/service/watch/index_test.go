package watch

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// Goal: the index finds exactly the watchers whose range has the key. Method: random
// ranges, some removed again, and all keys, against InRange.
func TestWatchIndex_FindsWhatWatchesAKey(t *testing.T) {
	key := rapid.SampledFrom([]string{"\x00", "a", "aa", "ab", "ac", "b", "a\xff", "\xff", "\xff\xff"})
	end := rapid.SampledFrom([]string{"", "", "\x00", "b", "ab", "ac", "ad", "c", "b\x00", "\xff\xff"})
	rapid.Check(t, func(t *rapid.T) {
		x, all := newIndex(), watchers{}
		for range rapid.IntRange(1, 40).Draw(t, "watchers") {
			w := &watcher{key: []byte(key.Draw(t, "key")), end: []byte(end.Draw(t, "end"))}
			x.add(w)
			all[w] = struct{}{}
		}
		for w := range all {
			if rapid.Bool().Draw(t, "removed") {
				x.remove(w)
				delete(all, w)
			}
		}
		for range 8 {
			k, found := []byte(key.Draw(t, "changed")), watchers{}
			x.find(k, func(w *watcher) {
				if _, twice := found[w]; twice || !InRange(k, w.key, w.end) {
					t.Fatalf("%q is found for %q to %q, before: %v", k, w.key, w.end, twice)
				}
				found[w] = struct{}{}
			})
			for w := range all {
				if _, ok := found[w]; !ok && InRange(k, w.key, w.end) {
					t.Fatalf("%q is not found for %q to %q", k, w.key, w.end)
				}
			}
		}
		if len(x.all()) != len(all) {
			t.Fatalf("%d watchers, want %d", len(x.all()), len(all))
		}
		for w := range all {
			x.remove(w)
		}
		if len(x.keys) != 0 || x.ranges != nil {
			t.Fatal("the empty index holds something")
		}
	})
}

// Goal: a change costs little beside watchers of other ranges. Method: add 4,000 in order, remove
// half of them, and count the nodes that are visited for keys in a range and between two.
func TestWatchIndex_SkipsOtherRanges(t *testing.T) {
	const n = 4000
	x, all := newIndex(), make([]*watcher, n)
	for i := range all {
		all[i] = &watcher{key: fmt.Appendf(nil, "%05d/a", i), end: fmt.Appendf(nil, "%05d/m", i)}
		x.add(all[i])
	}
	for i := 1; i < n; i += 2 {
		x.remove(all[i])
	}
	visited, found := 0, 0
	for i := range n {
		visited += x.ranges.find(fmt.Appendf(nil, "%05d/b", i), func(*watcher) { found++ })
	}
	if found != n/2 || visited/n > 100 { // about 12 are expected
		t.Errorf("%d changes found %d watchers, in %d nodes each", n, found, visited/n)
	}
}
