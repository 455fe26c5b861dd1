//go:build upgrade

package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/daemon/cli"
	"veche/internal/dev/dnstest"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: candidates of the last release that come and go without a witness move to a list as CHANGELOG.md says. Today's
// program refuses their settings, tokens keep rising, and the records of once are carried over.
func TestChangelog_FromEphemeralToAList(t *testing.T) {
	steps := testenv.CodeBlocks(t, "../../CHANGELOG.md", "sh", 4)
	for way, flags := range map[string]func(e *election, m *testbed.Member) []string{
		"list": func(e *election, _ *testbed.Member) []string { return []string{"--peers", testbed.List(e.Members...)} },
		"DNS": func(e *election, m *testbed.Member) []string {
			_, port, _ := strings.Cut(m.PeerAddr(), ":")
			server := dnstest.Serve(e.T, func(r *dnstest.Reply) { r.List("127.0.0.1") })
			return []string{"--peers=dns://" + server + "/app.test:" + port, "--expect=1", "--dns-delay=4s",
				"--listen-peer", m.PeerAddr()}
		},
	} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			e := newElection(t, released, 0)
			a, b, c := e.Add("a"), e.Add("b"), e.Add("c")
			old := []*testbed.Member{a, b, c}
			if way == "DNS" { // all would need the same port
				old = old[:1]
			}
			for _, m := range old {
				m.Flags = append(flags(e, m), "--ephemeral", "--ttl=4s", "--data-dir", m.Dir())
				e.stand(m, released)
			}
			e.awaitTerm(0)
			e.shell(a, "veche put migrate.done 7 --endpoints 10.0.0.1:7000\n"+steps[0])
			e.withdraw(old...)
			terms := len(e.masters())
			e.stand(a, current)
			a.MustExitWith(cli.Usage, "removed. Stop all candidates")

			for _, m := range e.Members {
				idle := strings.NewReplacer("--name a", "--name "+m.Name, "~/job.veche", m.Dir(),
					"a=10.0.0.1:7000,b=10.0.0.2:7000,c=10.0.0.3:7000", testbed.List(e.Members...)).Replace(steps[3])
				m.Exec(append([]string{current}, strings.Fields(idle)[1:]...)...)
			}
			e.awaitOutput(a, "idle", "elections")
			const toStore, toVoters = `VECHE_STORE="$DATABASE_URL" veche put`, "veche put --endpoints 10.0.0.1:7000"
			e.shell(a, strings.Replace(steps[2], toStore, toVoters, 1))
			e.withdraw(e.Members...)
			setList(e.Members...)
			e.restart(current, e.Members...)
			e.awaitTerm(terms)
			c.MustHave("migrate.done", "done")
			e.withdraw(e.Members...)
		})
	}
}

// shell runs commands of the changelog with today's program. A member stands for their first address.
func (e *election) shell(m *testbed.Member, script string) {
	e.Helper()
	cmd := exec.Command("sh", "-ec", strings.ReplaceAll(script, "10.0.0.1:7000", m.PeerAddr()))
	cmd.Dir, cmd.Env = e.dir, append(cmd.Environ(), "PATH="+filepath.Dir(current)+":"+os.Getenv("PATH"))
	e.Spawn(cmd).MustExit(0)
}

// Goal: servers that have kept their renewals in the log roll over once that setting is taken out, and keep their
// leases. With the flag or the variable, a server or a voter is refused.
func TestChangelog_WithoutRenewalsInLog(t *testing.T) {
	const flag, variable, advice = "--renewals-in-log", "VECHE_RENEWALS_IN_LOG=true", "nothing replaces it; take it out"
	t.Parallel()
	s := newServers(t, released)
	for _, m := range s.Members {
		m.Flags = []string{flag}
		m.Serve(s.founding()...)
	}
	s.Settle()
	client := s.client(s.Members...)
	lease, err := client.Grant(s.ctx, 3600)
	s.must(err)
	renew := func() {
		s.Until("the lease is renewed", func() bool { _, err := client.KeepAliveOnce(s.ctx, lease.ID); return err == nil })
	}
	for _, m := range s.Members {
		renew()
		install(m, current)
		m.MustExitWith(cli.Usage, flag, advice)
		m.Flags, m.Env = nil, []string{variable}
		install(m, current)
		m.MustExitWith(cli.Usage, "VECHE_RENEWALS_IN_LOG", advice)
		m.Env = nil
		s.roll(current, m)
	}
	renew()

	voter := s.Add("voter")
	voter.Program, voter.Env = current, []string{variable}
	voter.Elect("--peers=" + testbed.List(voter))
	voter.MustExitWith(cli.Usage, "VECHE_RENEWALS_IN_LOG", advice)
}
