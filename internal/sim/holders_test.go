package sim

import (
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/state/store"
	"veche/raft"
)

// Goal: clients with leases and clients that watch are a part of some seeds; leases come and
// go, and history is discarded. Method: run seeds without other faults, and count.
func TestHolders_LeasesComeAndGo(t *testing.T) {
	testenv.Long(t)
	leases, short, compacted, seeds := 0, 0, 0, 0
	for seed := range uint64(20) {
		w := New(Options{Seed: seed, Run: 20 * raft.Second, Plan: &Plan{Faults: []Fault{{Number: leasesNumber, Class: FaultLeases}}}})
		if b := w.Run(); b != nil {
			t.Fatalf("seed %d: %v", seed, b)
		}
		if w.Faults()[FaultLeases] > 0 {
			seeds++
			leases += int(w.holders.last)
			short += w.holders.short
			if w.nodes[w.leader()].machine.store.Changes(1, func(store.Change) bool { return false }) == store.ErrCompacted {
				compacted++
			}
		}
	}
	t.Logf("%d leases in %d seeds", leases, seeds)
	if short == 0 {
		t.Error("no short lease has run out")
	}
	if seeds < 2 || leases < 5*seeds || compacted == 0 {
		t.Errorf("only %d leases in %d seeds of 20, and history was discarded in %d", leases, seeds, compacted)
	}
}
