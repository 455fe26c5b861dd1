package terms

import (
	"flag"
	"maps"
	"slices"
	"strconv"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/rules/election"
	"veche/internal/rules/founding/successor"
)

var (
	terms      = flag.Int("terms", 10_000, "how many terms to simulate with the model")
	raftTerms  = flag.Int("raft-terms", 1500, "how many terms to simulate on real Raft")
	leaseCount = flag.Int("leases", 5000, "how many leases to simulate on real Raft")
	only       = flag.Uint64("seed", 0, "run only this seed")
)

// shortParts is by how much -short divides the number of terms or leases.
const shortParts = 30

func runOnRaft(seed uint64) (Result, error) { return run(seed, true, false) }

// simulate runs seeds until there were enough terms or leases, and requires that some things have occurred.
func simulate(t *testing.T, run func(uint64) (Result, error), unit string, wanted int, occurred ...string) {
	total, first := Result{}, testenv.Seed(t)<<20
	if testing.Short() { // the rare things need the full size
		wanted, occurred = wanted/shortParts, nil
	}
	if *only != 0 {
		first, wanted, occurred = *only, 1, nil
	}
	for seed := first; total[unit] < wanted; seed++ {
		r, err := run(seed)
		if err != nil {
			t.Fatalf("seed %d: %v\nreplay: go test ./internal/sim/terms -run %s -args -seed %[1]d", seed, err, t.Name())
		}
		for what, n := range r {
			total[what] += n
		}
		if (seed-first)%500 == 499 {
			t.Logf("%d of %d %ss", total[unit], wanted, unit)
		}
	}
	t.Log(total)
	for _, what := range occurred {
		if total[what] < max(1, wanted/1000) {
			t.Errorf("%q occurred %d times", what, total[what])
		}
	}
}

// Goal: no two terms of an election are valid at once, and no queue stays blocked. Method: simulate
// them with the model, and require that terms have ended in every way.
func TestTerms_NeverTwo(t *testing.T) {
	simulate(t, Run, "term", *terms, "withdrawn", "stopping", "silent", "unfit", "lapsed", "closed", "deleted", "resigned", "died",
		"overdue", "expiry", "repeated", "finished")
}

// Goal: that holds on real Raft, and no token falls, whatever is wiped or restored. Method: simulate
// a cluster, and require every disaster and every verdict on an answer.
func TestTerms_NeverTwoOnRaft(t *testing.T) {
	simulate(t, runOnRaft, "term", *raftTerms, "disk lost", "refused disk", "founded again", "opener killed", "restored", "recovered", "set back", "outlived its cluster",
		"sought", "second cluster", "gave way", "followed", "foreign", "behind", "rival", "stale", "lapsed", "repeated", "renewed by a read", "lapse")
}

// Goal: a recovered cluster opens although its log ends while another voter was opening the old one.
// Method: recover as soon as a voter has seen the claim. The survivor may be the opener itself, so try several seeds.
func TestTerms_RecoveryLeavesTheOpenerBehind(t *testing.T) {
	claimed := func(m *machine) bool {
		if m.server == nil {
			return false
		}
		_, opener := successor.Unopened(m.server.store)
		return opener != ""
	}
	leftBehind := 0
	for seed := range uint64(8) {
		w := newWorld(seed)
		w.cfg = election.Config{TTL: 1000 * millisecond, Grace: 100 * millisecond}
		c := w.foundCluster(listed)
		for m := range machines {
			w.addMachine(profile{value: "m" + strconv.Itoa(m)})
		}
		for w.now < faultTTLs*w.cfg.TTL && !slices.ContainsFunc(c.members(), claimed) {
			w.runUntil(w.now + millisecond)
		}
		c.recover(func() {})
		w.runUntil(w.now + calmTTLs*w.cfg.TTL)
		if leftBehind += w.result["opener left behind"]; w.err != nil || w.result["term"] == 0 {
			t.Errorf("seed %d: got %v, after %v", seed, w.err, w.result)
		}
	}
	if leftBehind == 0 {
		t.Error("no opener was left behind")
	}
}

// Goal: leases that are renewed outside the log never end early, end in time, and add no entries at rest.
// Method: simulate tenants, and require that renewals have met closes, and commands have outlived their leaders.
func TestLeases_KeepTheirWord(t *testing.T) {
	simulate(t, runTenants, "lease", *leaseCount, "renewed by a read", "closed during the read", "close", "lapse", "close of a deposed leader", "storm")
}

func TestTerms_ASeedRepeats(t *testing.T) {
	for _, onRaft := range []bool{false, true} {
		first, _ := run(7, onRaft, true)
		if second, _ := run(7, onRaft, true); first["term"] == 0 || !maps.Equal(first, second) {
			t.Errorf("got %v, then %v", first, second)
		}
	}
}
