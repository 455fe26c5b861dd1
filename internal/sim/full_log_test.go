package sim

import (
	"testing"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// Seeds with small logs meet a follower that refuses entries because its log is full.
func TestSeeds_MeetAFullFollower(t *testing.T) {
	refusals := 0
	count := func(r *Record) {
		if r.Kind == RecordEvent && r.Event.Kind == raft.EventAppendRefused && r.Event.Reason == raft.ReasonLogFull {
			refusals++
		}
	}
	for seed := uint64(4); seed <= 1000; seed += 4 {
		if broken := New(Options{Seed: seed, Watch: count}).Run(); broken != nil {
			t.Fatalf("seed %d: %v", seed, broken)
		}
		if refusals > 0 {
			t.Logf("seed %d has %d refusals", seed, refusals)
			return
		}
	}
	t.Error("no follower had a full log")
}

// The limit of a log follows the memory of its member. Small followers refuse the entries of large
// leaders, and the cluster continues.
func TestSeeds_WithUnequalLogs(t *testing.T) {
	testenv.Long(t)
	for seed := uint64(48); seed <= 1000; seed += 4 {
		var w *World
		refused := false
		w = New(Options{Seed: seed, Watch: func(r *Record) {
			if r.Kind == RecordEvent && r.Event.Kind == raft.EventAppendRefused && r.Event.Reason == raft.ReasonLogFull {
				refused = refused || int(r.Event.Peer) <= len(w.logFactors)
			}
		}})
		if w.logBytes == 0 {
			continue
		}
		w.logFactors = []int{32, 32}
		if broken := w.Run(); broken != nil {
			t.Fatalf("seed %d: %v", seed, broken)
		}
		if refused {
			t.Logf("seed %d has a refusal", seed)
			return
		}
	}
	t.Error("no follower refused the entries of a large leader")
}
