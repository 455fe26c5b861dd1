package reach

import (
	"hash/maphash"
	"slices"
)

// Search visits the states that follow from start, breadth first. It returns their number, and the shortest way
// to a bad one, or nil. steps calls visit with each successor of a state, and may then reuse the successor's memory.
// bad is called once for each state but the first.
func Search[State comparable, Step any](start State, steps func(from *State, visit func(Step, *State)), bad func(*State) bool) (states int, way []Step) {
	type trail struct {
		from int32
		by   Step
	}
	seed := maphash.MakeSeed()
	seen, trails := map[uint64]struct{}{maphash.Comparable(seed, start): {}}, []trail{{}}
	level, next, at := []State{start}, []State(nil), int32(0)
	visit := func(by Step, s *State) {
		key := maphash.Comparable(seed, *s)
		if _, old := seen[key]; old || way != nil {
			return
		}
		seen[key], trails, next = struct{}{}, append(trails, trail{at, by}), append(next, *s)
		if bad(s) {
			for n := int32(len(trails) - 1); n > 0; n = trails[n].from {
				way = append(way, trails[n].by)
			}
			slices.Reverse(way)
		}
	}
	for ; len(level) > 0; level, next = next, level[:0] {
		for k := range level {
			if steps(&level[k], visit); way != nil {
				return len(trails), way
			}
			at++
		}
	}
	return len(trails), nil
}
