//go:build system

package elect

import (
	"strings"
	"testing"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
)

// Goal: a voter that has lost its disk comes back by the steps of docs/elect/voters.md, and then counts.
func TestPeers_ReplaceALostDisk(t *testing.T) {
	s := newShell(t, 0, testbed.Options{})
	a, b, c := s.abc()
	list := peers(a, b, c)
	voter := func(m *testbed.Member, args ...string) *child.Process {
		args = append([]string{"elect", "job", "--ttl=10m", "--name", m.Name, "--listen-client", m.ClientAddr()}, args...)
		return s.on(m, append(args, "--", "sh", "-c", "echo runs; read line")...)
	}
	master := voter(a, list)
	voter(b, list, "--check=false")
	voter(c, list, "--check=false")
	master.Out.Expect("runs")
	c.MustLog("knows that the configuration")
	stop(c)
	s.wipe(c)

	s.ChangeVoters(s.veche, "member", "replace", "c", "--detach", "--endpoints", a.ClientAddr())
	voter(c, "--join", a.ClientAddr())
	c.MustExit("has a member named c", "--listen-peer")
	voter(c, "--join", a.ClientAddr(), "--listen-peer", c.PeerAddr()).Log.Await("msg=waiting", "master=a")
	s.Until("c has replaced the old member", func() bool {
		_, table := s.Veche("member", "list", "--endpoints", a.ClientAddr())
		return strings.Count(table, "\n") == 4 && strings.Count(table, " voter ") == 3
	})
	stop(c)
	voter(c, list).Log.Await("msg=waiting", "master=a")
	stop(b)
	stop(a)
	c.MustLog("msg=elected")
}
