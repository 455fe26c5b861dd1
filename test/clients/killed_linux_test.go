//go:build clients

package clients

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"veche/elect"
)

func TestKilledMaster_Erlang(t *testing.T) {
	t.Parallel()
	env, erl := erlWithPuppet(t)
	replaceKilledMaster(t, env, append(erl, "-s", "veche_puppet", "main")...)
}

func TestKilledMaster_Python(t *testing.T) {
	t.Parallel()
	replaceKilledMaster(t, pythonEnv, python, pythonPackage+"/tests/puppet.py")
}

// Goal: when a master's application is killed, the standby begins with a larger token.
// Method: two puppets have real stewards and a real server. Their TTL is longer than the test's timeout.
func replaceKilledMaster(t *testing.T, env []string, puppet ...string) {
	s := startService(t)
	program := t.TempDir() + "/veche"
	script := fmt.Sprintf("#!/bin/sh\nexec '%s' \"$@\" --endpoints=%s --ttl=1h\n", s.program, s.endpoint)
	// No child of this process may have the script open.
	must(t, exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, program, script).Run())
	campaign := func(value string) *peer {
		cmd := exec.Command(puppet[0], puppet[1:]...)
		cmd.Env = slices.Concat(os.Environ(), env, []string{"VECHE_PROGRAM=" + program})
		p := startPeer(t, cmd)
		p.next("ready")
		p.write("lead job " + value)
		return p
	}
	token := func(p *peer) int64 {
		line := p.next("started", "job")
		if line[0] != "started" {
			t.Fatalf("got %q, want the start of a term", line)
		}
		n, err := strconv.ParseInt(line[2], 10, 64)
		must(t, err)
		return n
	}

	master := campaign("a")
	first := token(master)
	standby := campaign("b")
	awaitQueue(t, s.start(t, elect.Config{}), "job", "a", "b")
	master.process.Signal(syscall.SIGKILL)
	if next := token(standby); next <= first {
		t.Errorf("the token %d follows %d", next, first)
	}
}
