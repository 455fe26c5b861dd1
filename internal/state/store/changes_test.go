package store

import (
	"slices"
	"testing"
)

// Goal: the changes from a revision on begin with that revision.
func TestChanges_BeginAtTheirRevision(t *testing.T) {
	s := New()
	for _, key := range []string{"a", "b", "c"} {
		put(t, s, key, "x")
	}
	for from, want := range map[Revision][]Revision{1: {2, 3, 4}, 2: {2, 3, 4}, 3: {3, 4}, 4: {4}, 5: nil} {
		var got []Revision
		expectErr(t, s.Changes(from, func(c Change) bool { got = append(got, c.Revision); return true }), nil)
		if !slices.Equal(got, want) {
			t.Errorf("from %d: got the revisions %v, want %v", from, got, want)
		}
	}
}

// Goal: a sweep keeps the version that was current at the compacted revision, also if the next change has ended it.
func TestSweep_KeepsTheCompactedRevision(t *testing.T) {
	s := New()
	for _, value := range []string{"u", "v", "w"} {
		put(t, s, "a", value) // revisions 2 to 4
	}
	compact(t, s, 3)
	if s.Sweep(100) {
		t.Fatal("the sweep has not ended")
	}
	want := `range@4 count 1 more false: "a"="v"(create 2 mod 3 version 2 lease 0)`
	expect(t, read(t, s, Range{Key: []byte("a"), Revision: 3}), want)
}
