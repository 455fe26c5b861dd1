package store

import (
	"slices"
	"sort"
)

// sortChanges returns changes in order of revisions, and of keys within each. It is a radix sort, since
// comparing would take a third of a restore.
func sortChanges(changes []Change) []Change {
	const digits = 1 << 11
	low, high := forever, Revision(0)
	for _, c := range changes {
		low, high = min(low, c.Revision), max(high, c.Revision)
	}
	other := make([]Change, len(changes))
	for shift := 0; high > low && (high-low)>>shift > 0; shift += 11 {
		var next [digits + 1]int
		for _, c := range changes {
			next[(c.Revision-low)>>shift%digits+1]++
		}
		for d := range digits {
			next[d+1] += next[d]
		}
		for _, c := range changes {
			at := &next[(c.Revision-low)>>shift%digits]
			other[*at] = c
			*at++
		}
		changes, other = other, changes
	}
	for rest := changes; len(rest) > 0; {
		group := firstRevision(rest)
		if rest = rest[len(group):]; !slices.IsSortedFunc(group, byKey) {
			sort.Slice(group, func(i, j int) bool { return byKey(group[i], group[j]) < 0 })
		}
	}
	return changes
}

// firstRevision returns the changes of the first revision, of some that are in order.
func firstRevision(changes []Change) []Change {
	n := 1
	for n < len(changes) && changes[n].Revision == changes[0].Revision {
		n++
	}
	return changes[:n]
}
