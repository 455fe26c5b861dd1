package store

import "testing"

// Goal: a snapshot keeps a revision of any size. A restore raises it to the date in microseconds.
func TestRestore_KeepsALargeRevision(t *testing.T) {
	for _, by := range []int64{1 << 31, 1 << 32, RaiseMax} {
		s := New()
		do(t, s, Command{Raise: &Raise{By: by}})
		put(t, s, "a", "x")
		r, err := restore(s.Snapshot())
		if err != nil {
			t.Fatalf("at revision %d: %v", s.Revision(), err)
		}
		if r.Revision() != s.Revision() {
			t.Errorf("the revision %d has become %d", s.Revision(), r.Revision())
		}
	}
}
