package testenv

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// Successor is the shell command of the next master. It notes its start among the steps of the
// workers, and leaves them time to show themselves.
const Successor = `echo successor >>steps; sleep 0.3`

// workersScript starts a worker in each way that hides a process from its starter. A worker notes its steps
// until the directory is removed. Each process of the chain starts the next one in a new session, and exits.
//
// With the argument "orphan" the script is one worker. With "marked" it only waits for its mark, which a
// program of Erlang gets a moment after its start. Until then it may have the lower mark that the test's own process
// carries while another test holds a term.
const workersScript = `
marked() { set -- $(grep 'file locks' /proc/$$/limits); [ "$4" != unlimited ] && [ $(($4 >> 62)) = 1 ]; }
[ "$1" != marked ] || until marked; do [ -e workers ] && sleep 0.01 || exit; done
work='while echo $0 >>steps; do sleep 0.05; done'
[ "$1" != orphan ] || exec sh -c "$work" orphan
[ -z "$1" ] || exit 0
chain='echo chain >>steps || exit; sleep 0.02; setsid sh -c "$0" "$0" &'
(setsid sh -c "$work" daemon &)
sh -c "$work" child &
timeout 600 sh -c "$work" timeout &
nohup sh -c "$work" nohup >/dev/null 2>&1 &
(env -i "PATH=$PATH" setsid sh -c "$work" bare <&- >&- 2>&- &)
sh -c "$chain" "$chain"
sh -c "$work" command
`

var workerNames = []string{"daemon", "child", "timeout", "nohup", "bare", "chain", "command"}

// Workers is a directory in which the command "sh workers" starts a job whose processes are hard to find.
type Workers struct {
	t   testing.TB
	Dir string
}

// NewWorkers writes the script into a directory, which it removes when the test ends.
func NewWorkers(t testing.TB, dir string) Workers {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, "workers"), []byte(workersScript), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for range 100 { // a worker that still runs may create its file again
			if os.RemoveAll(dir) == nil {
				return
			}
		}
	})
	return Workers{t, dir}
}

func (w Workers) steps() []string {
	text, _ := os.ReadFile(filepath.Join(w.Dir, "steps")) // the first step creates it
	return strings.Fields(string(text))
}

// Await waits until all workers of the script, and those with further names, have taken a step.
func (w Workers) Await(more ...string) {
	w.t.Helper()
	for limit := time.Now().Add(time.Minute); ; <-time.After(20 * time.Millisecond) {
		steps := w.steps()
		missing := slices.DeleteFunc(slices.Concat(workerNames, more), func(name string) bool { return slices.Contains(steps, name) })
		if len(missing) == 0 {
			return
		}
		if time.Now().After(limit) {
			w.t.Fatalf("the workers %q have taken no step", missing)
		}
	}
}

// Overlap fails unless exactly the given workers have taken steps after the start of Successor.
func (w Workers) Overlap(want ...string) {
	w.t.Helper()
	steps := w.steps()
	at := slices.Index(steps, "successor")
	if at < 0 {
		w.t.Fatal("no successor has started")
	}
	got := slices.Compact(slices.Sorted(slices.Values(steps[at+1:])))
	if fmt.Sprint(got) != fmt.Sprint(slices.Sorted(slices.Values(want))) {
		w.t.Errorf("the workers %q took %d steps beside the successor, want %q", got, len(steps[at+1:]), want)
	}
}
