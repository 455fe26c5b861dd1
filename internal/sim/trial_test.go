package sim

import (
	"testing"

	"veche/raft"
)

// Goal: however slow the disks are, a leader is elected, and stays. Method: worlds whose
// every sync takes longer than an election timeout, for half a minute.
func TestTrial_SlowDisksElectOnce(t *testing.T) {
	for _, sync := range []raft.Duration{250 * raft.Millisecond, 600 * raft.Millisecond} {
		for seed := range uint64(10) {
			w := New(Options{Seed: seed, Nodes: 3, Trial: &Trial{WireMin: 200 * raft.Microsecond, WireMax: 500 * raft.Microsecond,
				SyncMin: sync, SyncMax: sync * 5 / 4}})
			for i := range 3 {
				w.Start(i)
			}
			first := raft.Time(0)
			for w.Now() < 30*raft.Time(raft.Second) {
				if !w.RunUntil(w.Now() + raft.Time(100*raft.Millisecond)) {
					t.Fatal(w.Broken())
				}
				if _, _, led := w.Leader(); led && first == 0 {
					first = w.Now()
				}
			}
			if _, term, led := w.Leader(); !led || first > 10*raft.Time(raft.Second) || term > 5 {
				t.Errorf("syncs of %s, seed %d: a leader after %s; in the end %v, in term %d", Millis(raft.Time(sync)), seed, Millis(first), led, term)
			}
		}
	}
}
