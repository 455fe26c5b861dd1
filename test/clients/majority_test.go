//go:build clients

package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"veche/internal/dev/beam"
	"veche/internal/dev/testenv"
)

// Goal: every package tells that it has lost the majority, and what holds when that is back. Method: a
// puppet is the third of three voters, and the other two, among them the master, are frozen.
func TestViews_OfAVoterWithoutAMajority(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	must(t, beam.Installed())
	ebin := t.TempDir()
	must(t, beam.Compile(ebin, erlangApp, erlangApp+"/test/veche_puppet.erl"))
	for language, command := range map[string][]string{
		"Go":     {self, "puppet"},
		"Python": {python, pythonPackage + "/tests/puppet.py"},
		"Erlang": {"erl", "-noinput", "-pa", ebin, "+sbwt", "none", "-kernel", "logger_level", "none", "-s", "veche_puppet", "main"},
	} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			p, others := startThirdVoter(t, command)
			await := func(words ...string) {
				t.Helper()
				for got := p.next(words...); got[0] != words[0] || got[len(got)-1] != words[len(words)-1]; {
					got = p.next(words...)
				}
			}
			signal := func(sig syscall.Signal) {
				for _, other := range others {
					must(t, other.Signal(sig))
				}
			}
			p.write("observe job\nobserve group views\nfollow key views")
			await("members", "job", "a")
			await("members", "group")
			await("value", "key")

			signal(syscall.SIGSTOP)
			await("members", "job")
			await("stale", "group")
			await("stale", "key")
			if language == "Erlang" {
				p.write("leader job")
				if got := p.next("leader", "job"); got[2] != "{error,timeout}" {
					t.Errorf("without a majority: %q", got)
				}
			}

			signal(syscall.SIGCONT)
			await("members", "job", "a")
			await("members", "group")
			await("value", "key")
		})
	}
}

// startThirdVoter starts the voters a and b, of which a is a candidate of "job", and a puppet as the voter c.
func startThirdVoter(t *testing.T, puppet []string) (*peer, []*os.Process) {
	dir, addresses := t.TempDir(), freeAddresses(t, 3)
	flags := func(name, ttl string) []string {
		return []string{"--name=" + name, "--ttl=" + ttl, "--data-dir=" + filepath.Join(dir, name),
			fmt.Sprintf("--peers=a=%s,b=%s,c=%s", addresses[0], addresses[1], addresses[2])}
	}
	var others []*os.Process
	for name, line := range map[string]string{"a": "campaign job", "b": ""} {
		cmd := exec.Command(testenv.Veche(t), append([]string{"elect", "--stdio"}, flags(name, "10m")...)...)
		startPeer(t, cmd).write("hello 1 0\n" + line)
		others = append(others, cmd.Process)
	}
	script := filepath.Join(dir, "veche")
	words := append([]string{testenv.Veche(t), "elect", "--stdio"}, flags("c", "4s")...)
	syscall.ForkLock.RLock() // a child of another test must not inherit the open file
	err := os.WriteFile(script, []byte("#!/bin/sh\nexec '"+strings.Join(words, "' '")+"'\n"), 0o700)
	syscall.ForkLock.RUnlock()
	must(t, err)
	cmd := exec.Command(puppet[0], puppet[1:]...)
	cmd.Env = slices.Concat(os.Environ(), pythonEnv, []string{"VECHE_PROGRAM=" + script, "ERL_CRASH_DUMP_SECONDS=0"})
	p := startPeer(t, cmd)
	p.next("ready")
	t.Cleanup(func() { // its voter uses the directory
		for _, other := range others {
			_ = other.Signal(syscall.SIGCONT)
		}
		if !t.Failed() {
			p.write("close")
			p.next("closed")
		}
	})
	return p, others
}
