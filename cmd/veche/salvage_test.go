package main

import (
	"strings"
	"testing"

	"veche/internal/daemon/cli/view"
)

func TestServe_DamagedLogIsMadeWholeByTheOthers(t *testing.T) {
	t.Parallel()
	// A byte in the middle of a stopped server's log is changed. It starts all the
	// same, says so, and gets back what it lost; then it counts again: with
	// another server gone, writes go on.
	w := newTown(t, 3, 3)
	for _, key := range []string{"a", "b", "c", "d", "e", "f"} {
		w.put(1, key)
		// One by one: a server that lags writes all at once, and the change would hit the last write, which may be torn.
		w.until("all have it", func(v []view.Member) bool {
			return view.AgreedLeader(v, 3) >= 0 && v[0].Applied == v[1].Applied && v[0].Applied == v[2].Applied &&
				v[2].Persisted >= v[2].Applied // a follower applies an entry before its own sync has ended
		})
	}
	w.Kill(2)
	_, _, writes := firstSegment(t, w.Nodes[2].Dir)
	rotWrite(t, w.Nodes[2].Dir, len(writes)*2/3) // a byte at a fixed share of the file may be padding
	w.put(1, "meanwhile")
	w.launch(2)
	v := w.until("all have it again", func(v []view.Member) bool {
		return view.AllFollow(v) && v[0].Applied == v[1].Applied && v[0].Applied == v[2].Applied
	})
	if !w.said(2, "the disk has lost confirmed entries") {
		t.Fatal("the damage was not seen: the test is void")
	}
	gone := 0
	if view.AgreedLeader(v, 3) == 0 {
		gone = 1
	}
	w.Kill(gone)
	w.put(1-gone, "with two of three")
	if !w.has(2, "with two of three") || !w.has(2, "a") {
		t.Fatal("the repaired server lacks an entry")
	}
}

// said says whether a node's log has a text.
func (w *town) said(i int, text string) bool { return strings.Contains(w.Log(i), text) }
