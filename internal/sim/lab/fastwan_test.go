package lab

import (
	"slices"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/sim"
	"veche/raft"
)

// Goal: fast detection helps also where latencies are long compared with its pauses.
// Method: 200 crashes of the leader with latencies of 10 to 15 ms, so that a round trip is
// longer than a candidate's first pauses, with and without fast detection; the number of
// terms until there is a leader, and the time.
func TestFast_FarServersDoNotSplitVotesForLong(t *testing.T) {
	testenv.Long(t)
	fast, fastTerms := crashFar(t, false)
	slow, slowTerms := crashFar(t, true)
	t.Logf("without a leader, median and p90: %d and %d ms with fast detection, %d and %d without; terms %d and %d, %d and %d",
		fast[100]/raft.Millisecond, fast[180]/raft.Millisecond, slow[100]/raft.Millisecond, slow[180]/raft.Millisecond,
		fastTerms[100], fastTerms[180], slowTerms[100], slowTerms[180])
	if fast[100] > slow[100]/2 || fast[180] > slow[180]/2 || fastTerms[180] > 1 {
		t.Error("fast detection is hardly faster")
	}
}

// crashFar crashes 200 leaders, and returns the times and the terms in order.
func crashFar(t *testing.T, slow bool) (gaps []raft.Duration, terms []int) {
	t.Helper()
	for seed := uint64(1); seed <= 200; seed++ {
		w := sim.New(sim.Options{Seed: seed, Nodes: 5, Trial: &sim.Trial{WireMin: 10 * raft.Millisecond, WireMax: 15 * raft.Millisecond,
			SyncMin: raft.Millisecond / 2, SyncMax: raft.Millisecond, Slow: slow}})
		for i := range 5 {
			w.Start(i)
		}
		w.RunUntil(raft.Time(2 * raft.Second))
		old, term, led := w.Leader()
		if !led {
			t.Fatalf("seed %d: there is no leader after two seconds", seed)
		}
		w.Crash(old)
		for began := w.Now(); ; {
			w.RunUntil(w.Now() + raft.Time(raft.Millisecond))
			if i, now, ok := w.Leader(); ok && i != old {
				terms, gaps = append(terms, int(now-term)), append(gaps, raft.Duration(w.Now()-began))
				break
			}
			if w.Broken() != nil || w.Now() > began+raft.Time(10*raft.Second) {
				t.Fatalf("seed %d: there is no leader: %v", seed, w.Broken())
			}
		}
	}
	slices.Sort(terms)
	slices.Sort(gaps)
	return gaps, terms
}
