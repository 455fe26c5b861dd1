package mutants

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Layer is a way to find faults.
type Layer string

// The layers, from cheap to expensive.
const (
	Unit      Layer = "test"      // of the room that is changed
	Explorer  Layer = "explorer"  // states of a few cores; for faults of raft
	Story     Layer = "story"     // scenarios in plain text
	Storm     Layer = "storm"     // seeds of raft's own storms; for faults of raft
	Simulator Layer = "simulator" // seeds of whole worlds
)

// Layers are all of them, in that order.
var Layers = []Layer{Unit, Explorer, Story, Storm, Simulator}

// Find is how a layer found a fault.
type Find struct {
	Layer Layer  `json:"layer"`
	After int    `json:"after"` // how many states or seeds; 0 if nothing is random
	How   string `json:"how"`   // the test, the story, or the promise that is broken

	Package string `json:"package,omitempty"` // the directory of the test
}

// Verdict is the result for one mutant.
type Verdict struct {
	Finds []Find `json:"finds"` // in the order of Layers, at most one of each
	Ran   int    `json:"ran"`   // how many seeds of the simulator
}

// Find returns what a layer found, or nil.
func (v *Verdict) Find(by Layer) *Find {
	for k := range v.Finds {
		if v.Finds[k].Layer == by {
			return &v.Finds[k]
		}
	}
	return nil
}

// Killed reports whether some layer found the fault.
func (v *Verdict) Killed() bool { return len(v.Finds) > 0 }

// Effort is how thoroughly to look.
type Effort struct {
	States int  // of each scope of the explorer
	Seeds  int  // of the simulator, for a fault that nothing else found
	More   int  // the same for a fault that is already found, whose storms are also short
	First  bool // stop at the first layer that finds something

	Only Layer // if not empty, the one layer to use
}

// The tests that a layer runs. Left out are those that plant mistakes themselves, those that
// need files that the copy lacks, and two of wal that depend on the real clock.
const (
	storms    = "^(TestRandom_|TestLease_NoReadIsStale)"
	notAsUnit = storms + "|^TestLease_Planted|^TestTidy_|^TestReadme_|^TestLog_(RealDirectory|PrepareAndSnapshotsBeside)"
)

// hangs is how long one layer may take: far longer than any needs on a busy machine.
const hangs = 15 * time.Minute

// Examine plants a mutant into a copy of the tree and lets one layer after the other look
// for it. An error means that there is no result: the patch does not fit, the copy does not
// build, or a layer does not end.
func Examine(m *Mutant, copied string, effort Effort) (Verdict, error) {
	heal, err := m.plant(copied)
	defer func() { _ = heal() }()
	if err != nil {
		return Verdict{}, err
	}
	return Judge(copied, m.rooms(), effort)
}

// Judge lets the layers look at a copy as it is, with the tests of some rooms.
func Judge(copied string, tested []string, effort Effort) (Verdict, error) {
	var v Verdict
	exam := filepath.Join(copied, "exam.out")
	examine := func(layer Layer, seeds int) (*Find, error) {
		if err := build(copied, "build", exam, "./test/mutants/exam"); err != nil {
			return nil, err
		}
		return runExam(command{path: exam, dir: copied}, string(layer), strconv.Itoa(seeds))
	}
	look := map[Layer]func() (*Find, error){
		Unit: func() (f *Find, err error) {
			for k := 0; k < len(tested) && f == nil && err == nil; k++ {
				f, err = runTests(copied, tested[k], Unit)
			}
			return f, err
		},
		Explorer: func() (*Find, error) {
			if !slices.Contains(tested, "raft") {
				return nil, nil
			}
			if v.Killed() {
				return explore(copied, effort.States/10)
			}
			return explore(copied, effort.States)
		},
		Story: func() (*Find, error) { return examine(Story, 0) },
		Storm: func() (*Find, error) {
			if !slices.Contains(tested, "raft") {
				return nil, nil
			}
			if v.Killed() {
				return runTests(copied, "raft", Storm, "-test.short")
			}
			return runTests(copied, "raft", Storm)
		},
		Simulator: func() (*Find, error) {
			v.Ran = effort.Seeds
			if v.Killed() {
				v.Ran = effort.More
			}
			return examine(Simulator, v.Ran)
		},
	}
	for _, layer := range Layers {
		if effort.Only != "" && layer != effort.Only {
			continue
		}
		f, err := look[layer]()
		if err != nil {
			return v, err
		}
		if f == nil {
			continue
		}
		v.Finds = append(v.Finds, *f)
		if effort.First {
			break
		}
	}
	return v, nil
}

// build runs the go command in a copy. Paths are left out of the binaries, so that all
// copies share the build cache.
func build(copied, verb, to, what string) error {
	args := []string{verb, "-trimpath", "-o", to, what}
	if verb == "test" {
		args = slices.Insert(args, 1, "-c")
	}
	cmd := exec.Command("go", args...)
	cmd.Dir = copied
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("the copy does not build, which finds nothing: %v\n%s", err, out)
	}
	return nil
}

var (
	failedTest = regexp.MustCompile(`(?m)^--- FAIL: (\S+)`)
	failedSeed = regexp.MustCompile(`\bseed (\d+)\b`)
)

// runTests runs tests of a room: its storms, or the others.
func runTests(copied, room string, layer Layer, more ...string) (*Find, error) {
	tests := filepath.Join(copied, room+".test")
	args := []string{"-test.failfast", "-test.run", "^Test", "-test.skip", notAsUnit} // an example may wait for ever
	if layer == Storm {
		args = append(more, "-test.run", storms)
	}
	if err := build(copied, "test", tests, "./"+room); err != nil {
		return nil, err
	}
	out, said, failed, err := command{path: tests, dir: filepath.Join(copied, room)}.run(args...)
	if err != nil || !failed {
		return nil, err
	}
	test := failedTest.FindSubmatch(out)
	if test == nil {
		return nil, fmt.Errorf("the tests of %s broke off:\n%s%s", room, out, said)
	}
	f := &Find{Layer: layer, How: string(test[1]), Package: room}
	if layer == Storm {
		seed := failedSeed.FindSubmatch(out)
		if seed == nil {
			return nil, nil // a storm that has become too weak is no find
		}
		f.After, err = strconv.Atoi(string(seed[1]))
	}
	return f, err
}

// explore lets the explorer walk so many states of each of its scopes.
func explore(copied string, states int) (*Find, error) {
	exam := filepath.Join(copied, "explore.out")
	if err := build(copied, "build", exam, "./internal/sim/explore/exam"); err != nil {
		return nil, err
	}
	return runExplorer(command{path: exam, dir: copied}, strconv.Itoa(states))
}

// runExplorer runs the explorer's exam.
func runExplorer(exam command, args ...string) (*Find, error) {
	out, said, failed, err := exam.run(args...)
	if err != nil {
		return nil, err
	}
	var r struct { // the relevant fields of an explore.Result
		Scope, Broken string
		States        int
	}
	if err := json.Unmarshal(out, &r); err != nil || failed {
		return nil, fmt.Errorf("the explorer broke off: %v\n%s%s", err, out, said)
	}
	if r.Broken == "" && r.States == 0 {
		return nil, fmt.Errorf("the explorer has no such scope: %q", args[1:])
	}
	if r.Broken == "" {
		return nil, nil
	}
	broken, _, _ := strings.Cut(r.Broken, ":")
	return &Find{Layer: Explorer, After: max(1, r.States), How: r.Scope + ": " + broken}, nil
}

// runExam lets the exam play the stories, or run so many seeds.
func runExam(exam command, args ...string) (*Find, error) {
	out, said, failed, err := exam.run(args...)
	if err != nil {
		return nil, err
	}
	var f *Find
	if err := json.Unmarshal(out, &f); err != nil || failed {
		return nil, fmt.Errorf("the exam broke off: %v\n%s%s", err, out, said)
	}
	return f, nil
}

// command is a program, with its directory and additional variables.
type command struct {
	path, dir string
	env       []string
}

// run runs the program; failed reports whether its exit code was not 0.
func (c command) run(args ...string) (out, said []byte, failed bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), hangs)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.path, args...)
	cmd.Dir = c.dir
	// Property tests draw the same cases each time, and neither shrink nor save a failure.
	cmd.Env = append(os.Environ(), "RAPID_SEED=1", "RAPID_SHRINKTIME=0s", "RAPID_NOFAILFILE=true")
	cmd.Env = append(cmd.Env, c.env...)
	cmd.WaitDelay = 10 * time.Second // a failed test may leave a child that holds its output
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err = cmd.Output()
	if ctx.Err() != nil {
		return out, nil, true, fmt.Errorf("%s does not end; write the fault so that it does\n%s", filepath.Base(c.path), out)
	}
	if ended := (*exec.ExitError)(nil); errors.As(err, &ended) {
		return out, errs.Bytes(), true, nil
	}
	return out, errs.Bytes(), false, err
}
