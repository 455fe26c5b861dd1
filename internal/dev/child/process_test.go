//go:build system

package child

import (
	"os/exec"
	"strings"
	"testing"

	"veche/internal/dev/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

// Goal: at its exit, all output of a process is there, although a descendant keeps the pipe and writes later.
func TestProcess_HasAllOutputAtItsExit(t *testing.T) {
	cmd := exec.Command("sh", "-c", `mkfifo go; (read x <go; echo late) & read line; seq 20000; printf "$line"; exit 7`)
	cmd.Dir = t.TempDir()
	p := Start(t, cmd)
	p.Say("no newline")
	p.MustExit(7)
	if out := p.Out.String(); !strings.HasSuffix(out, "\n20000\nno newline\n") {
		t.Errorf("the output ends with %q", out[max(len(out)-40, 0):])
	}
	Start(t, exec.Command("sh", "-c", `echo >"$0/go"`, cmd.Dir)).MustExit(0)
	p.Out.Await("late")
	if line, ok := p.Out.Next(nil); ok {
		t.Errorf("got %q after the end", line)
	}
}
