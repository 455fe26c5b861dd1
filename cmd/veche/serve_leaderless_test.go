package main

import (
	"strings"
	"testing"

	"veche/internal/daemon/cli/view"
)

func TestServe_SaysWhoKeepsItWithoutALeader(t *testing.T) {
	t.Parallel()
	// Two of three servers are killed. The third names both, again after a while, and says
	// once that there is a leader again when one of them is back.
	w := newTown(t, 3, 3)
	lines := func(text string) (all []string) {
		for line := range strings.Lines(w.Log(0)) {
			if strings.Contains(line, text) {
				all = append(all, line)
			}
		}
		return all
	}
	before := len(lines("the cluster has a leader"))
	w.Kill(1)
	w.Kill(2)
	silent := "no majority answers it: start n2 (" + w.Nodes[1].Peer + ") and n3 (" + w.Nodes[2].Peer + ")"
	w.until("n1 has named them twice", func([]view.Member) bool { return len(lines(silent)) > 1 })
	for _, line := range lines(silent) {
		if !strings.Contains(line, "level=WARN") {
			t.Errorf("it says so as %s", line)
		}
	}
	w.launch(1)
	w.until("n1 says that there is a leader", func([]view.Member) bool { return len(lines("the cluster has a leader")) > before })
	if after := lines("the cluster has a leader"); len(after) != before+1 || !strings.Contains(after[before], "leader=n") {
		t.Errorf("it says %q", after)
	}
}
