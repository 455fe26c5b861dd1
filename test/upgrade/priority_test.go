//go:build upgrade

package upgrade

import (
	"os/exec"
	"slices"
	"testing"

	"veche/internal/dev/testbed"
	"veche/raft"
	"veche/server"
)

// Goal: the highest priority stops no member of a release, whichever program asks and whichever leads.
func TestPriority_HighestInAMixedCluster(t *testing.T) {
	fromEach(t, "a1b0932", func(t *testing.T, released string) {
		s := start(t, released)
		recorded := func(name string) {
			for _, m := range s.Members {
				s.Until("all know the priority of "+name, func() bool {
					return slices.ContainsFunc(m.Status().Members, func(r server.MemberReport) bool { return r.Name == name && r.Priority == raft.PriorityMax })
				})
			}
		}
		s.n3.Flags = []string{"--priority=255"}
		s.roll(current, s.n3)
		recorded("n3")
		s.lead(s.n3)
		s.Until("the release's command succeeds", func() bool {
			return exec.CommandContext(s.ctx, released, "member", "update", "n1", "--priority=255", "--endpoints", s.n3.ClientAddr()).Run() == nil
		})
		recorded("n1")
	})
}

// Goal: a directory in which a release has recorded the priority 255, and which it cannot open, serves again.
func TestPriority_UpgradeOpensWhatAReleaseCannot(t *testing.T) {
	fromEach(t, "a1b0932", func(t *testing.T, released string) {
		if levelOf(released) > 4 {
			return // it never records that priority
		}
		t.Parallel()
		m := testbed.Options{Program: released}.Processes(t, 1).Members[0]
		m.Put("key", "kept", 0)
		m.MustHave("key", "kept")
		m.Flags = []string{"--priority=255"}
		for range 2 { // the first start records it
			install(m, released)
			m.MustExit("priority is out of range")
		}
		install(m, current)
		m.MustHave("key", "kept")
	})
}
