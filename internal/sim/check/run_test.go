package check

import (
	"flag"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/sim"
	"veche/raft"
)

var usualSeeds = flag.Int("seeds", 200, "how many consecutive seeds to run; a tenth of it with -short")

// rareSeeds reach the crash points that only one seed in hundreds does. A change to the simulator or to Raft
// changes what each seed does. TestSeeds_HoldInvariants then takes longer, and logs a new list.
var rareSeeds = []uint64{1000, 1008, 1016, 1051, 1119, 1318, 1437, 1479, 1878, 2026}

// TestSeeds_HoldInvariants runs many seeds of clusters of one to seven servers with faults on all
// processors. Each must keep every promise: safety after every step, linearizability, and
// liveness once the faults are over. Together the seeds must reach every fault class, crash
// point and rare situation, so the run continues with rareSeeds, and then with the following
// seeds, until nothing is missing.
func TestSeeds_HoldInvariants(t *testing.T) {
	const first, batch, seedsMax = 701, 20, 4000 // any first seed will do
	seeds, sizes := *usualSeeds, []int{1, 2, 3, 4, 5, 6, 7}
	if testing.Short() {
		seeds = (seeds + 9) / 10
	}
	progress := func(so Totals) {
		if so.Seeds%50 == 0 {
			t.Logf("%d of %d seeds hold, %.1f seeds/s", so.Seeds, seeds, so.SeedsPerSecond())
		}
	}
	totals, failure := Run(Options{First: first, Seeds: seeds, Sizes: sizes, Repeat: 10, Progress: progress})
	if hours := totals.HoursPerProcessorMinute(); hours < 4 {
		testenv.TooSlow(t, "%.1f simulated hours in a CPU minute, want 4", hours)
	}
	var useful []uint64
	next := uint64(first + seeds)
	for more := rareSeeds; failure == nil && !testing.Short() && totals.Wants() != nil; {
		t.Logf("after %d seeds: %s", seeds, strings.Join(totals.Wants(), "; "))
		if seeds >= seedsMax {
			t.Fatal("the seeds do not reach everything")
		}
		var found []uint64
		found, failure = addSeeds(&totals, more, sizes)
		useful, seeds, more = append(useful, found...), seeds+len(more), nil
		for ; len(more) < batch; next++ {
			if !slices.Contains(rareSeeds, next) {
				more = append(more, next)
			}
		}
	}
	t.Logf("rareSeeds that were needed: %v", useful)
	t.Log(totals.String())
	if failure != nil {
		failure = Shrink(failure, 200)
		kept, err := failure.Keep("testdata/seeds")
		t.Fatalf("%v\nit is kept in %s (%v):\n%s", failure, kept, err, failure.Text())
	}
	if totals.Seeds != seeds || totals.OperationsPerSecond() < 20 || totals.FaultsPerMinute() < 25 {
		t.Errorf("the seeds did too little: %s", &totals)
	}
}

// addSeeds runs seeds and adds them to totals. It returns those that have reached something new.
func addSeeds(totals *Totals, seeds []uint64, sizes []int) (useful []uint64, _ *Failure) {
	results, failures := make([]Totals, len(seeds)), make([]*Failure, len(seeds))
	var all sync.WaitGroup
	for k, seed := range seeds {
		all.Go(func() { results[k], failures[k] = Run(Options{First: seed, Seeds: 1, Sizes: sizes, Workers: 1}) })
	}
	all.Wait()
	for k, seed := range seeds {
		if failures[k] != nil {
			return useful, failures[k]
		}
		missing := len(totals.Wants())
		if totals.add(&results[k]); len(totals.Wants()) < missing {
			useful = append(useful, seed)
		}
	}
	return useful, nil
}

// TestRun_SeedsTakeTheSizesInTurn compares a run of several sizes with its seeds, each run alone
// with its size. Every size must carry out operations.
func TestRun_SeedsTakeTheSizesInTurn(t *testing.T) {
	const run = 10 * raft.Second
	got, failure := Run(Options{First: 7, Seeds: 7, Sizes: []int{1, 2, 3, 4, 5, 6, 7}, Run: run})
	if failure != nil {
		t.Fatal(failure)
	}
	var want Totals
	for k := range 7 {
		one, _, failure := Seed(sim.Options{Seed: uint64(7 + k), Nodes: 1 + k, Run: run})
		if failure != nil || one.Done == 0 {
			t.Errorf("%d servers carried out %d operations: %v", 1+k, one.Done, failure)
		}
		want.add(&one)
	}
	if got.Events != want.Events {
		t.Errorf("the run had %d events, and its seeds have %d", got.Events, want.Events)
	}
}

// TestLinearizable_SeesWhatCannotBe checks small histories: some that an order explains,
// and some that none does.
func TestLinearizable_SeesWhatCannotBe(t *testing.T) {
	op := func(id uint64, kind sim.OpKind, call, end int64, value uint64) sim.Op {
		return sim.Op{ID: id, Client: int(id), Kind: kind, Key: 1, Call: raft.Time(call), Return: raft.Time(end), Outcome: sim.OpDone, Value: value, Applied: 1}
	}
	unknown := func(o sim.Op) sim.Op { o.Outcome, o.Took = sim.OpUnknown, 35; return o }
	lost := func(o sim.Op) sim.Op { o.Outcome, o.Applied = sim.OpUnknown, 0; return o }
	swap := func(o sim.Op, old uint64, did bool) sim.Op { o.Old, o.Swapped = old, did; return o }
	for _, c := range []struct {
		name string
		ops  []sim.Op
		ok   bool
	}{
		{"read what was written", []sim.Op{op(1, sim.OpPut, 0, 10, 0), op(2, sim.OpGet, 20, 30, 1)}, true},
		{"stale read", []sim.Op{op(1, sim.OpPut, 0, 10, 0), op(2, sim.OpGet, 20, 30, 0)}, false},
		{"read at the same time, old value", []sim.Op{op(1, sim.OpPut, 0, 25, 0), op(2, sim.OpGet, 20, 30, 0)}, true},
		{"the value goes back", []sim.Op{op(1, sim.OpPut, 0, 50, 0), op(2, sim.OpGet, 10, 20, 1), op(3, sim.OpGet, 30, 40, 0)}, false},
		{"unknown write is seen late", []sim.Op{unknown(op(1, sim.OpPut, 0, 10, 0)), op(2, sim.OpGet, 20, 30, 0), op(3, sim.OpGet, 40, 50, 1)}, true},
		{"a write that the log never held is seen", []sim.Op{lost(op(1, sim.OpPut, 0, 10, 0)), op(2, sim.OpGet, 20, 30, 1)}, false},
		{"two swaps of one value", []sim.Op{swap(op(1, sim.OpSwap, 0, 10, 0), 0, true), swap(op(2, sim.OpSwap, 20, 30, 0), 0, true)}, false},
		{"delete", []sim.Op{op(1, sim.OpPut, 0, 10, 0), op(2, sim.OpDelete, 20, 30, 0), op(3, sim.OpGet, 40, 50, 0)}, true},
	} {
		if _, _, err := Linearizable(c.ops); (err == nil) != c.ok {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// TestTotals_SayWhatAFullRunLacks checks an empty run, and one that did enough.
func TestTotals_SayWhatAFullRunLacks(t *testing.T) {
	var none Totals
	if wants := none.Wants(); len(wants) < 2+sim.Points+sim.Sights+int(sim.FaultLostMajority) {
		t.Errorf("a run that did nothing wants only %q", wants)
	}
	much := Totals{Simulated: 3600 * raft.Second, Processor: time.Second, Done: 1e6, Leased: 1, Changed: 1}
	for c := range much.Faults {
		much.Faults[c] = 1e4
	}
	for p := range much.Ends {
		much.Ends[p] = 1
	}
	for s := range much.Seen {
		much.Seen[s] = 1
	}
	if wants := much.Wants(); wants != nil {
		t.Errorf("a run that did enough wants %q", wants)
	}
}

// TestFailure_SaysHowToRepeatIt formats a failure by hand.
func TestFailure_SaysHowToRepeatIt(t *testing.T) {
	f := &Failure{Options: sim.Options{Seed: 7, Nodes: 3, Run: 20 * raft.Second, Only: []int{2}, Clients: 1}, Step: 9, At: raft.Time(raft.Second),
		Plan:   sim.Plan{Faults: []sim.Fault{{Number: 1}, {Number: 2, At: raft.Time(raft.Second), Class: sim.FaultPartition}}},
		Broken: &sim.Broken{Invariant: sim.ElectionSafety, How: "S1 and S2 both lead term 2"}, Tail: []sim.Record{{Kind: sim.RecordFault, Note: "the net splits"}}}
	for _, want := range []string{"seed 7, step 9, 1000.0 ms", "Election Safety", "the net splits", "2, at 1000.0 ms: partitions",
		"veche sim run --seed 7 --verbose --nodes 3 --seconds 20 --clients 1 --only 2"} {
		if !strings.Contains(f.Error(), want) {
			t.Errorf("%q is missing in:\n%v", want, f)
		}
	}
}
