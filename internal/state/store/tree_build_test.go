package store

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// Goal: a tree that is built in order is sound at every size, and can be changed afterwards.
func TestTreeBuilder_BuildsASoundTree(t *testing.T) {
	heights := map[int]bool{}
	for _, size := range []int{0, 1, nodeMerged, nodeMerged + 1, nodeMerged * nodeMerged, nodeMerged*nodeMerged + 1} {
		tr := newTree(true)
		b := treeBuilder{t: &tr}
		for n := range size {
			b.add(record{kv: &KeyValue{Key: numbered(n), CreateRevision: 1, ModRevision: Revision(n%7 + 1)}, until: forever})
		}
		b.finish()
		heights[checkTree(t, &tr)] = true
		for n := size - 1; n >= 0; n-- {
			if tr.get(numbered(n), forever).kv == nil || tr.Len() != n+1 {
				t.Fatalf("of %d records, number %d is missing, or %d are left", size, n, tr.Len())
			}
			tr.delete(numbered(n), forever)
		}
		checkTree(t, &tr)
	}
	if len(heights) != 3 {
		t.Errorf("the trees had the heights %v", heights)
	}
}

// Goal: changes are sorted by revision and key, however far their revisions are apart.
func TestSortChanges(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, spread := range []int64{1, 3, 1 << 11, 1<<11 + 1, 1 << 40, int64(forever) - 5} {
		var changes []Change
		for _, n := range random.Perm(3000) {
			changes = append(changes, Change{Revision(5 + random.Int64N(spread)), &KeyValue{Key: numbered(n)}})
		}
		want := slices.SortedFunc(slices.Values(changes), func(a, b Change) int {
			if a.Revision != b.Revision {
				return int(min(max(a.Revision-b.Revision, -1), 1))
			}
			return byKey(a, b)
		})
		if !slices.Equal(sortChanges(changes), want) {
			t.Errorf("revisions within %d are out of order", spread)
		}
	}
}
