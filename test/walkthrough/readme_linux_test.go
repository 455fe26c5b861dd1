//go:build system

package walkthrough

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testenv"
)

// Goal: the README's first command elects a master in three terminals, and another one after Ctrl-C. Method: run the
// block as it stands, with each terminal's NAME and free ports. Ctrl-C is SIGINT to a terminal's process group.
func TestReadme_FirstCommandElectsAMaster(t *testing.T) {
	t.Parallel()
	block := tutorialPorts(t).Replace(testenv.CodeBlocks(t, "../../README.md", "sh", 3)[1])
	dir := t.TempDir()
	var terminals []*child.Process
	for _, name := range []string{"a", "b", "c"} {
		shell := exec.Command("sh", "-c", strings.Replace(block, "NAME=a", "NAME="+name, 1))
		shell.Dir, shell.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
		shell.Env = append(os.Environ(), "PATH="+filepath.Dir(testenv.Veche(t))+":"+os.Getenv("PATH"))
		p := child.Start(t, shell)
		t.Cleanup(func() {
			_ = syscall.Kill(-p.Process.Pid, syscall.SIGKILL)
			p.Log.AwaitEnd() // a steward outlives its parent, and still writes files
		})
		terminals = append(terminals, p)
	}

	first := awaitMaster(t, terminals)
	must(t, syscall.Kill(-first.Process.Pid, syscall.SIGINT))
	first.Log.AwaitEnd()
	awaitMaster(t, slices.DeleteFunc(terminals, func(p *child.Process) bool { return p == first }))
}

// awaitMaster returns a terminal that has printed the README's line.
func awaitMaster(t *testing.T, terminals []*child.Process) *child.Process {
	t.Helper()
	at := -1
	if !testenv.Await(hang, 10*time.Millisecond, func() bool {
		at = slices.IndexFunc(terminals, func(p *child.Process) bool {
			return strings.Contains(p.Out.String(), "I am the master")
		})
		return at >= 0
	}) {
		t.Fatal("no terminal has printed that it is the master")
	}
	return terminals[at]
}
