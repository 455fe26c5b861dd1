package sim

import (
	"testing"

	"veche/raft"
)

// Goal: servers that compare their digests find no difference after the same puts. Method: a world without faults.
func TestWorld_ReplicasAgree(t *testing.T) {
	const puts = 250
	compared := 0
	w := New(Options{Seed: 1, Nodes: 3, Plan: &Plan{}, Clients: 1, Watch: func(r *Record) {
		if r.Kind == RecordDeliver && r.Message == raft.KindDigest {
			compared++
		}
	}})
	run := func(d raft.Duration) {
		t.Helper()
		if !w.RunUntil(w.now + raft.Time(d)) {
			t.Fatal(w.Broken())
		}
	}
	run(5 * raft.Second)
	for range puts {
		w.Put(w.leader())
		run(5 * raft.Millisecond)
	}
	compared = 0
	run(2 * raft.Second)
	if w.Committed() < puts {
		t.Errorf("only %d entries are committed", w.Committed())
	}
	if compared == 0 {
		t.Error("no digest has arrived after the puts")
	}
}
