//go:build lab

package lab

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"veche/internal/sim"
	"veche/internal/sim/check"
	"veche/raft"
)

// goTool runs the go command in the root of the tree.
func goTool(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = filepath.Join("..", "..", "..")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// overlay makes the core of the lab, and returns the name of its list of files.
func overlay(t *testing.T) string { return strings.TrimSpace(goTool(t, "run", "./test/labcore")) }

// Goal: a lab core with all rules behaves like that of a server, so that any difference
// without a rule is due to that rule. Method: all stories and 200 seeds of 20 s in both
// builds, or 50 with -short; the digests of the traces are equal, line for line.
func TestRulesLab_WithAllRulesDoesWhatProductionDoes(t *testing.T) {
	twinSeeds := 200
	if testing.Short() {
		twinSeeds = 50
	}
	run := []string{"./internal/sim/lab/twin", "internal/sim/stories", strconv.Itoa(twinSeeds)}
	served := goTool(t, append([]string{"run"}, run...)...)
	here := goTool(t, append([]string{"run", "-tags", "lab", "-overlay", overlay(t)}, run...)...)
	if n := strings.Count(served, "\n"); n < twinSeeds+30 {
		t.Fatalf("only %d traces were compared", n)
	}
	a, b := strings.Split(served, "\n"), strings.Split(here, "\n")
	for k := range a {
		if k >= len(b) || a[k] != b[k] {
			t.Fatalf("production: %s\nlab:        %s", a[k], b[min(k, len(b)-1)])
		}
	}
}

// Goal: a rule is left out by its own name.
func TestRulesLab_NamesStandInTheOrderOfTheirBits(t *testing.T) {
	if len(sim.Rules) != len(raft.RuleNames) {
		t.Fatalf("there are %d rules, and the core knows %d", len(sim.Rules), len(raft.RuleNames))
	}
	for k, name := range raft.RuleNames {
		if sim.Rules[k].Name != name {
			t.Errorf("rule %d is %s, and %s in the core", k, sim.Rules[k].Name, name)
		}
	}
}

// moves are the faults that change the members, or cause a change, and those that a cluster
// is not made to survive. If a committed configuration is lost, any promise may break
// first. So the lists of rules are compared with worlds without these faults, and without
// disks that are always slow, where ten seconds show little.
var moves = []sim.Class{sim.FaultLostDisk, sim.FaultRot, sim.FaultAddLearner, sim.FaultAddVoter, sim.FaultPromote, sim.FaultDemote,
	sim.FaultRemove, sim.FaultRemoveLeader, sim.FaultReplace, sim.FaultJoint,
	sim.FaultLostMajority, sim.FaultRecovery, sim.FaultRotMajority, sim.FaultOldCopy, sim.FaultLyingDisk, sim.FaultSlowDisks}

// labSeeds is how many worlds of ten seconds are tried without each rule.
const labSeeds = 300

// Goal: without a rule only its listed promises break, and of Figure 3 one of Breaks is
// first. Method: 300 random worlds of 3 to 6 servers, ten seconds for each rule, with
// clients and all faults. "Only" refers to these worlds. That each of Breaks does break is
// shown by the scenes; here it is checked only for what random worlds often find.
func TestRulesLab_RandomWorldsBreakNothingElse(t *testing.T) {
	found := map[string][]string{ // what so many worlds find whatever their plans are
		"election-restriction":     {string(sim.LeaderCompleteness), string(sim.StateMachineSafety), string(sim.ReadIsFresh)},
		"term-increment":           {"Liveness"},
		"step-down":                {string(sim.ElectionSafety), string(sim.LeaderAppendOnly), string(sim.ElectedByMajority)},
		"conflict-only-truncation": {string(sim.AckIsDurable)},
		"one-vote-per-term":        {string(sim.ElectionSafety), string(sim.VoteOncePerTerm)},
		"vote-on-disk":             {string(sim.VoteIsDurable)},
	}
	for _, r := range sim.Rules {
		t.Run(r.Name, func(t *testing.T) {
			t.Parallel()
			lab, err := sim.LabWithout([]string{r.Name})
			if err != nil {
				t.Fatal(err)
			}
			seen := map[string]int{}
			for seed := range uint64(labSeeds) {
				broken := brokenIn(sim.Options{Seed: seed + 1, Nodes: 3 + int(seed%4), Run: 10 * raft.Second, Lab: lab, Without: moves})
				for _, what := range broken {
					seen[what]++
				}
				if lab.Lawless() {
					broken = slices.DeleteFunc(broken, guards)
				}
				for k, what := range broken {
					first := k == 0 && what != "Liveness"
					if !slices.Contains(r.Breaks, what) && (first || !slices.Contains(r.Follows, what)) {
						t.Errorf("seed %d breaks %q, as number %d of %q", seed+1, what, k+1, broken)
					}
				}
			}
			for _, what := range found[r.Name] {
				if seen[what] == 0 {
					t.Errorf("%d worlds do not break %s", labSeeds, what)
				}
			}
			t.Logf("of %d worlds: %v", labSeeds, seen)
		})
	}
}

// brokenIn runs a world and returns the promises that it breaks, each once, in order.
func brokenIn(o sim.Options) (all []string) {
	w := sim.New(o)
	w.Run()
	for _, b := range w.AllBroken() {
		name := string(b.Invariant)
		if b.Invariant == sim.Liveness {
			name = "Liveness"
		}
		all = append(all, name)
	}
	if _, _, err := check.Linearizable(w.History()); err != nil && !slices.Contains(all, string(sim.ReadIsFresh)) {
		all = append(all, string(sim.ReadIsFresh))
	}
	return all
}

// guards are the promises that support those that are shown. Without a rule they may break
// or not, except these: a core must never halt, a message must not change, and a request
// must not end twice. What a witness checks of disks is not among them: it takes a snapshot
// of a log that is not the committed one for one of the committed log.
func guards(name string) bool {
	switch i := sim.Invariant(name); i {
	case sim.NoFault, sim.CodecKeepsMessage, sim.RequestEndsOnce:
		return false
	default:
		return !i.Shown() && name != "Liveness"
	}
}

// Goal: a reader may leave out any rules together, and the model goes on: no core panics,
// halts or takes turns without end. Method: 400 random worlds of ten seconds, each with
// some rules left out, drawn from the seed; a panic in one fails the test, and the guards
// that must always hold are checked.
func TestRulesLab_AnyMixtureGoesOn(t *testing.T) {
	t.Parallel()
	for seed := range uint64(400) {
		var names []string
		r := sim.NewRand(seed, 77)
		for _, rule := range sim.Rules {
			if r.Chance(1, 3) {
				names = append(names, rule.Name)
			}
		}
		lab, err := sim.LabWithout(names)
		if err != nil {
			t.Fatal(err)
		}
		for _, what := range brokenIn(sim.Options{Seed: seed + 1, Nodes: 3 + int(seed%4), Run: 10 * raft.Second, Lab: lab}) {
			if i := sim.Invariant(what); !i.Shown() && !guards(what) && what != "Liveness" {
				t.Errorf("seed %d without %q breaks %q", seed+1, names, what)
			}
		}
	}
}
