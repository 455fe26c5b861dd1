//go:build clients

package clients

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"

	"veche/internal/dev/beam"
	"veche/internal/dev/testbed"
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
			p, a, b := startThirdVoter(t, command)
			await := func(words ...string) {
				t.Helper()
				for got := p.next(words...); got[0] != words[0] || got[len(got)-1] != words[len(words)-1]; {
					got = p.next(words...)
				}
			}
			p.write("observe job\nobserve group views\nfollow key views")
			await("members", "job", "a")
			await("members", "group")
			await("value", "key")

			a.Pause()
			b.Pause()
			await("members", "job")
			await("stale", "group")
			await("stale", "key")
			if language == "Erlang" {
				p.write("leader job")
				if got := p.next("leader", "job"); got[2] != "{error,timeout}" {
					t.Errorf("without a majority: %q", got)
				}
			}

			a.Resume()
			b.Resume()
			await("members", "job", "a")
			await("members", "group")
			await("value", "key")
		})
	}
}

// startThirdVoter starts the voters a and b, of which a is a candidate of "job", and a puppet as the voter c.
func startThirdVoter(t *testing.T, puppet []string) (p *peer, a, b *testbed.Member) {
	bed := testbed.Processes(t, 0)
	a, b, c := bed.Add("a"), bed.Add("b"), bed.Add("c")
	peers := "--peers=" + testbed.List(a, b, c)
	a.Elect(peers, "--ttl=10m").Say("campaign job")
	b.Elect(peers, "--ttl=10m")
	script := writeScript(t, fmt.Sprintf("exec '%s' elect --stdio --name=c --ttl=4s --data-dir='%s' %s", c.Program, c.Dir(), peers))
	cmd := exec.Command(puppet[0], puppet[1:]...)
	cmd.Env = slices.Concat(os.Environ(), pythonEnv, []string{"VECHE_PROGRAM=" + script, "ERL_CRASH_DUMP_SECONDS=0"})
	p = startPeer(t, cmd)
	p.next("ready")
	t.Cleanup(func() { // its voter uses the directory
		if !t.Failed() {
			p.write("close")
			p.next("closed")
		}
	})
	return p, a, b
}
