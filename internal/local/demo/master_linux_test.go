//go:build system

package demo

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// startDemo starts the script with a temporary directory of its own.
func startDemo(t *testing.T) (demo *child.Process, dir string) {
	cmd, dir := exec.Command(testenv.Veche(t), "demo"), t.TempDir()
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	return child.Start(t, cmd), dir
}

// Goal: the demo begins as the README shows, apart from names and numbers, and goes on to Raft's situations.
func TestMaster_IsReplacedAsInTheReadme(t *testing.T) {
	demo, _ := startDemo(t)
	varying := regexp.MustCompile(`^  [abc] | \d+(\.\d)?`)
	for want := range strings.Lines(testenv.CodeBlocks(t, "../../../README.md", "text", 1)[0]) {
		if got := demo.Out.Await() + "\n"; varying.ReplaceAllString(got, "_") != varying.ReplaceAllString(want, "_") {
			t.Errorf("the demo prints %q, and the README has %q", got, want)
		}
	}
	demo.Log.Await("1/6")
	demo.Signal(syscall.SIGINT)
	demo.Exit()
}

// Goal: Ctrl-C leaves no process and no file. Method: the demo's descendants have its TMPDIR in their environment.
func TestMaster_InterruptLeavesNothing(t *testing.T) {
	demo, dir := startDemo(t)
	running := func() (found []string) {
		all, err := filepath.Glob("/proc/[0-9]*/environ")
		testenv.Check(t, err)
		for _, name := range all {
			if text, err := os.ReadFile(name); err == nil && strings.Contains(string(text), "TMPDIR="+dir+"\x00") {
				found = append(found, name)
			}
		}
		return found
	}
	demo.Out.Await("is the master")
	if found := running(); len(found) <= len(candidateNames) {
		t.Fatalf("only these run: %v", found)
	}
	demo.Signal(syscall.SIGINT)
	demo.MustExit(1)
	files, err := filepath.Glob(filepath.Join(dir, "veche-demo-*"))
	testenv.Check(t, err)
	if left := append(running(), files...); len(left) > 0 {
		t.Errorf("these are left: %v", left)
	}
}

// Goal: a situation that Ctrl-C has cut short gets no verdict.
func TestScript_InterruptIsNoVerdict(t *testing.T) {
	demo := child.Start(t, exec.Command(testenv.Veche(t), "demo", "-o", "json"))
	demo.Log.Await("2/6")
	demo.Signal(syscall.SIGINT)
	demo.MustExit(1)
	demo.Log.Await("the demo was interrupted")
	if text := demo.Out.String() + demo.Log.String(); strings.Contains(text, "NOT as expected") {
		t.Errorf("the demo has printed:\n%s", text)
	}
}
