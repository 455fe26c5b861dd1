//go:build system

package walkthrough

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// Goal: a reader of docs/start/tutorial.md sees the output that the page shows. Method: type its blocks
// into one shell. Where the reader waits before looking, repeat the block until its output matches.
func TestTutorial_AsDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/start/tutorial.md")
	must(t, err)
	steps := tutorialStep.FindAllStringSubmatch(tutorialPorts(t).Replace(string(page)), -1)
	if blocks := strings.Count(string(page), "```") / 2; blocks != len(steps)+strings.Count(string(page), "```\n\n```text") {
		t.Fatalf("some of the page's %d blocks are neither commands nor their output", blocks)
	}
	terminal := newTerminal(t)
	for _, step := range steps {
		script, want := step[1], step[2]
		onlyLooks := !strings.Contains(script, "wait ")
		for deadline := time.Now().Add(hang); ; <-time.After(100 * time.Millisecond) {
			got := terminal.enter(script)
			if slices.Equal(tutorialShape(got), tutorialShape(want)) {
				break
			}
			if want == "" || !onlyLooks || time.Now().After(deadline) {
				t.Fatalf("%sprints\n%swant\n%s", script, got, want)
			}
		}
	}
	if log := terminal.enter("cat jobs.log"); strings.Count(log, "starts") < 4 {
		t.Errorf("three faults have not made three new masters:\n%s", log)
	}
}

var (
	// tutorialStep matches a block of commands, and the block of output that may follow it.
	tutorialStep  = regexp.MustCompile("(?s)```sh\n(.*?)```\n(?:\n```text\n(.*?)```)?")
	tutorialToken = regexp.MustCompile(`\b\d{16}\b`)
	tutorialName  = regexp.MustCompile(`\b[abc]\b`)
)

// tutorialShape returns the words of an output, with its names and tokens numbered in the order
// of their first use. Two outputs thus have one shape only if they repeat a name in the same places.
func tutorialShape(output string) []string {
	output = strings.ReplaceAll(output, "a quorum", "quorum") // that is no name
	for _, varying := range []*regexp.Regexp{tutorialToken, tutorialName} {
		var seen []string
		output = varying.ReplaceAllStringFunc(strings.ReplaceAll(output, "a majority", "majority"), func(word string) string {
			if !slices.Contains(seen, word) {
				seen = append(seen, word)
			}
			return fmt.Sprintf("<%d>", slices.Index(seen, word))
		})
	}
	return strings.Fields(date.ReplaceAllString(output, "<date>"))
}

// tutorialPorts replaces the page's ports by free ones.
func tutorialPorts(t *testing.T) *strings.Replacer {
	var pairs []string
	for _, port := range []string{"7001", "7002", "7003"} {
		_, free, _ := strings.Cut(testenv.FreeAddr(t), ":")
		pairs = append(pairs, ":"+port, ":"+free)
	}
	return strings.NewReplacer(pairs...)
}

// A terminal is one shell in an empty directory, which keeps its variables between blocks.
type terminal struct{ *child.Process }

func newTerminal(t *testing.T) terminal {
	shell := exec.Command("sh")
	shell.Dir = t.TempDir()
	shell.Env = append(os.Environ(), "PATH="+filepath.Dir(testenv.Veche(t))+":"+os.Getenv("PATH"))
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p := child.Start(t, shell)
	t.Cleanup(func() {
		if t.Failed() {
			// A steward leaves once its parent is killed, but only if it is not frozen.
			_ = exec.Command("sh", "-c", `cd "$0"; for f in *.pid; do pkill -KILL -P $(cat $f); done`, shell.Dir).Run()
		}
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		p.Log.AwaitEnd()
		if t.Failed() {
			logs, _ := exec.Command("sh", "-c", `tail -n 40 "$0"/*.log`, shell.Dir).CombinedOutput()
			t.Logf("%s", logs)
		}
	})
	return terminal{p}
}

// enter runs a script, and returns its standard output.
func (term terminal) enter(script string) (out string) {
	const prompt = "-- the block has ended --"
	term.Say(script + "\necho '" + prompt + "'")
	for line := term.Out.Await(); line != prompt; line = term.Out.Await() {
		out += line + "\n"
	}
	return out
}

// Goal: the tutorial passes whichever candidate is the last master, although one has an article as its name.
func TestTutorial_TakesNoArticleForAName(t *testing.T) {
	const rest = " stops\nthere is no leader with a quorum\n"
	if got, want := tutorialShape("a"+rest), tutorialShape("b"+rest); !slices.Equal(got, want) {
		t.Errorf("the shapes are %q and %q", got, want)
	}
}
