package sim

import (
	"testing"

	"veche/internal/state/store"
	"veche/raft"
)

// A member catches up although the writes overrun the leader's log during its transfer, and although it
// is killed in the middle and after its first checkpoint: it fetches several, but hardly a value twice.
func TestValues_MemberCatchesUpUnderWrites(t *testing.T) {
	const chunk = 300 // less than most values
	var w *World
	files, laggard := map[raft.Index]bool{}, -1
	w = New(Options{Nodes: 3, Story: true, SnapshotBytes: 8 << 10, TrailBytes: 1})
	w.spill, w.logBytes = spill{on: true, rand: NewRand(1, 1), budget: 1, chunk: chunk}, 16<<10
	run := func(d raft.Duration) {
		t.Helper()
		if !w.RunUntil(w.now + raft.Time(d)) {
			t.Fatal(w.Broken())
		}
		if laggard >= 0 && w.nodes[laggard].up {
			files[w.nodes[laggard].group.Core().Status().Snapshot] = true
		}
	}
	write := func(every raft.Duration) {
		t.Helper()
		w.Put(w.leader())
		run(every)
	}
	w.startAll()
	run(2 * raft.Second)
	w.replicate(w.leader(), store.EncodeCompact(make([]byte, 8), &store.Compact{}), func(store.Result, bool) {}) // raises the floor
	run(raft.Second)
	laggard = (w.leader() + 1) % 3
	n := &w.nodes[laggard]
	w.Crash(laggard)
	for range 1000 {
		write(5 * raft.Millisecond)
	}
	w.Start(laggard)
	for k := 0; n.values.engine.Len() < 100 && k < 10_000; k++ {
		write(2 * raft.Millisecond)
	}
	_ = n.values.engine.Flush()
	if w.Crash(laggard); len(files) != 1 {
		t.Fatalf("the transfer was not interrupted: %v", files)
	}
	w.Start(laggard)
	for k := 0; len(files) == 1 && k < 10_000; k++ {
		write(2 * raft.Millisecond)
	}
	run(2 * raft.Millisecond) // until its log has recorded the checkpoint
	w.Crash(laggard)
	w.Start(laggard)
	for k := 0; w.witness.applied[laggard]+10 < w.witness.commit(); k++ {
		if write(2 * raft.Millisecond); k == 10_000 {
			t.Fatalf("it does not catch up: %s", w.picture())
		}
	}
	run(raft.Second)
	w.sameState()
	asked, whole := int64(w.storm.counts[FaultValuesFetched])*chunk, n.machine.store.LargeSize()
	t.Logf("it installed %d checkpoints, and asked for %d of %d bytes", len(files)-1, asked, whole)
	if w.Broken() != nil || len(files) < 3 || asked < whole/2 || asked > whole*5/4 { // ids count too
		t.Error("it needed only one, or asked for too much or too little; broken:", w.Broken())
	}
}
