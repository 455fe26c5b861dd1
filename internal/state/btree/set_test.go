package btree

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// Goal: a set and its clones hold what they were given, in order. Method: a set grows to three levels and
// shrinks to nothing, in order, in reverse and at random, beside a map.
func TestSet_AgreesWithAMap(t *testing.T) {
	const keys = 6000
	type item struct{ key, value int }
	check := func(s *Set[item], want map[int]int, from int) {
		t.Helper()
		var all, rest []item
		for _, key := range slices.Sorted(maps.Keys(want)) {
			all = append(all, item{key, want[key]})
		}
		s.Ascend(item{key: from}, func(e item) bool { rest = append(rest, e); return len(rest) < 100 })
		after := all[len(slices.DeleteFunc(slices.Clone(all), func(e item) bool { return e.key >= from })):]
		if !slices.Equal(slices.Collect(s.Scan), all) || s.Len() != len(all) || !slices.Equal(rest, after[:min(len(after), 100)]) {
			t.Fatalf("a set of %d items differs from the %d of the map, or does so from %d on", s.Len(), len(all), from)
		}
	}
	r := rand.New(rand.NewPCG(1, 2))
	shuffled := r.Perm(keys)
	orders := []func(int) int{func(i int) int { return i }, func(i int) int { return keys - 1 - i }, func(i int) int { return shuffled[i] }}
	for n := range 9 {
		s, want := New(func(a, b item) int { return cmp.Compare(a.key, b.key) }), map[int]int{}
		clone, cloned := s.Clone(), map[int]int{}
		for i := range 3 * keys {
			key := [...]int{orders[n/3](i % keys), r.IntN(keys), orders[n%3](i % keys)}[i/keys]
			value, has := want[key]
			got, found := s.Get(item{key: key})
			old, replaced := got, found
			if i >= 2*keys || i >= keys && r.IntN(2) == 0 {
				s.Delete(item{key: key})
				delete(want, key)
			} else {
				old, replaced = s.Set(item{key, i})
				want[key] = i
			}
			if found != has || replaced != has || got.value != value || old != got {
				t.Fatalf("key %d has %v and replaces %v, want %d", key, got, old, value)
			}
			if i%1500 == 1499 {
				check(&s, want, r.IntN(keys))
				check(&clone, cloned, r.IntN(keys))
				clone, cloned = s.Clone(), maps.Clone(want)
			}
		}
	}
}
