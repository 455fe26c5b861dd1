//go:build mutants

package mutants

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"veche/internal/dev/testenv"
	"veche/test/internal/releases"
	"veche/test/internal/testsource"
)

// states is how many of each scope the explorer walks.
const states = 200_000

var (
	plant = flag.String("plant", "all", "all, changed, or a regular expression for the names of the faults to plant")
	only  = flag.String("layer", "", "search with this layer only: test, explorer, story, storm or simulator")
	first = flag.Bool("first", false, "end with the first layer that finds a fault")
	seeds = flag.Int("seeds", 300, "how many seeds of the simulator a fault may survive that nothing else found")
)

// chosen returns the mutants that -plant selects.
func chosen(t *testing.T) []*Mutant {
	some, err := Load(".")
	if err != nil {
		t.Fatal(err)
	}
	if *plant == "changed" {
		return changedSince(t, releases.Last(), some)
	}
	if *plant != "all" {
		wanted, err := regexp.Compile(*plant)
		if err != nil {
			t.Fatal(err)
		}
		some = slices.DeleteFunc(some, func(m *Mutant) bool { return !wanted.MatchString(m.Name) })
	}
	if len(some) == 0 {
		t.Fatalf("the name of no mutant matches %q", *plant)
	}
	return some
}

// changedSince returns the mutants for which the verdict of a release does not hold.
func changedSince(t *testing.T, r releases.Release, all []*Mutant) (some []*Mutant) {
	dir := t.TempDir()
	testenv.Check(t, r.Checkout(dir))
	released, err := Load(dir + "/test/mutants")
	testenv.Check(t, err)
	some, err = Changed(released, all, testsource.NewTree(os.DirFS(dir)), testsource.NewTree(os.DirFS(root)))
	testenv.Check(t, err)
	t.Logf("%d of %d mutants have changed since %s", len(some), len(all), r.Commit)
	return some
}

// workers returns how many mutants to try at once. Each needs the memory of a compiler.
func workers() int { return min(8, runtime.GOMAXPROCS(0)) }

// inParallel distributes the numbers below n over some workers, and waits for them.
func inParallel(n, workers int, do func(worker, k int)) {
	next := make(chan int)
	var all sync.WaitGroup
	for worker := range workers {
		all.Go(func() {
			for k := range next {
				do(worker, k)
			}
		})
	}
	for k := range n {
		next <- k
	}
	close(next)
	all.Wait()
}

// Goal: every planted fault is found. Method: plant them into copies of the tree
// and let the layers look for each; where none is planted, they must find none.
func TestMutants_AreFound(t *testing.T) {
	some, effort := chosen(t), Effort{States: states, Seeds: *seeds, More: *seeds, First: *first, Only: Layer(*only)}
	if *plant == "all" {
		effort.More = min(*seeds, 40)
	}
	if effort.Only != "" && !slices.Contains(Layers, effort.Only) {
		t.Fatalf("there is no layer %q; choose from %v", effort.Only, Layers)
	}
	copies := make([]string, min(workers(), len(some)))
	for k := range copies {
		copies[k] = t.TempDir()
		if err := Copy(root, copies[k]); err != nil {
			t.Fatal(err)
		}
	}
	var tested []string
	for _, m := range some {
		tested = append(tested, m.rooms()...)
	}
	slices.Sort(tested)
	tested = slices.Compact(tested)
	t.Logf("checking %v without a mutant", tested)
	if v, err := Judge(copies[0], tested, Effort{States: 1000, Seeds: 5, Only: effort.Only}); err != nil || v.Killed() {
		t.Fatalf("the tree as it is does not pass: %+v, %v", v, err)
	}
	verdicts := make([]Verdict, len(some))
	inParallel(len(some), len(copies), func(worker, k int) {
		m := some[k]
		v, err := Examine(m, copies[worker], effort)
		verdicts[k] = v
		for _, f := range v.Finds {
			if pin, ok := f.pin(); ok {
				t.Logf("%s.patch: %s%s", m.Name, foundBy, pin)
			} else {
				t.Logf("%s: the %s finds it with seed %d; write a directed test for that", m.Name, f.Layer, f.After)
			}
		}
		if err != nil {
			t.Errorf("%s: %v", m.Name, err)
		} else if !v.Killed() {
			t.Errorf("%s survives: %s", m.Name, m.Fault)
		}
	})
	t.Logf("%d planted faults:\n%s", len(some), table(some, verdicts))
}

// table returns for each fault the layers that found it, and after how many states or
// seeds.
func table(some []*Mutant, verdicts []Verdict) string {
	rows := [][]string{{"fault", "killed by", "test", "explorer, after states", "story", "storm, after seeds", "simulator, after seeds"}}
	for k, m := range some {
		v := &verdicts[k]
		row := []string{m.Name, "nobody", "-", "-", "-", "-", "-"}
		if v.Ran > 0 {
			row[len(row)-1] = fmt.Sprintf("not in %d", v.Ran)
		}
		if v.Killed() {
			row[1] = string(v.Finds[0].Layer)
		}
		for at, layer := range Layers {
			if f := v.Find(layer); f != nil && f.After > 0 {
				row[2+at] = fmt.Sprintf("%d %s", f.After, f.How)
			} else if f != nil {
				row[2+at] = f.How
			}
		}
		rows = append(rows, row)
	}
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for at, cell := range row {
			widths[at] = max(widths[at], len(cell))
		}
	}
	var b strings.Builder
	for _, row := range rows {
		line := ""
		for at, cell := range row {
			line += fmt.Sprintf("%-*s  ", widths[at], cell)
		}
		fmt.Fprintln(&b, strings.TrimRight(line, " "))
	}
	return b.String()
}
