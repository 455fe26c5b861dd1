//go:build system

package testbed

import (
	"slices"
	"testing"

	"veche/internal/daemon/cli"
)

// Goal: one scenario means the same in virtual time and with processes.
func TestProcesses_ShareTheVocabulary(t *testing.T) {
	scenario := func(c *Cluster) {
		servers := c.Others()
		if addrs := ClientAddrs(servers...); !slices.IsSorted(addrs) {
			c.Errorf("the addresses %v do not rise", addrs)
		}
		for _, fault := range []struct{ begin, end func(*Member) }{
			{(*Member).Kill, (*Member).Start},
			{(*Member).Stop, (*Member).Start},
			{(*Member).Pause, (*Member).Resume},
			{func(m *Member) { m.Cut(c.Others(m)...) }, func(*Member) { c.Heal() }},
		} {
			old := c.Settle()
			fault.begin(old)
			c.Leader(c.Others(old)...).Put("k", old.Name, 0)
			fault.end(old)
			old.MustHave("k", old.Name)
		}
		steward := c.Add("s")
		steward.Elect("--endpoints="+Endpoints(servers...), "--ttl=1m").Win("e")
		steward.Stop()
		lost := c.Follower(servers...)
		lost.Kill()
		lost.Wipe()
		lost.Start()
		lost.MustExitWith(cli.Failed, "another data directory")
	}
	Virtual(t, 3, scenario)
	scenario(Options{Proxied: true}.Processes(t, 3))
}

// Goal: processes have TLS, limits and backups too.
func TestProcesses_RestoreWithTLS(t *testing.T) {
	m := Options{TLS: true, Memory: 256 << 20}.Processes(t, 1).Members[0]
	m.Put("k", "old", 0)
	backup := m.Backup()
	m.Put("k", "new", 0)
	m.Kill()
	m.Wipe()
	m.Restore(backup, m)
	m.Start()
	m.MustHave("k", "old")
}
