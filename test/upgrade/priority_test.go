//go:build upgrade

package upgrade

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"veche/cluster"
	"veche/internal/dev/testenv"
	"veche/raft"
	"veche/server"
)

// Goal: the highest priority stops no member of a release, whichever program asks and whichever leads.
func TestPriority_HighestInAMixedCluster(t *testing.T) {
	fromEach(t, "a1b0932", func(t *testing.T, released string) {
		s := start(t, released)
		recorded := func(name string) {
			for i := range 3 {
				s.await("all know the priority of "+name, func() bool {
					return slices.ContainsFunc(s.report(i).Members, func(m server.MemberReport) bool { return m.Name == name && m.Priority == raft.PriorityMax })
				})
			}
		}
		s.Nodes[2].Args = []string{"--priority=255"}
		s.roll(current, 2)
		recorded("n3")
		s.lead(2)
		s.await("the release's command succeeds", func() bool {
			return exec.CommandContext(s.ctx, released, "member", "update", "n1", "--priority=255", "--endpoints", s.Nodes[2].Client).Run() == nil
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
		c, err := cluster.New(cluster.Options{Nodes: 1, Founders: 1, Program: released})
		testenv.Check(t, err)
		t.Cleanup(c.Close)
		ctx, cancel := context.WithTimeout(t.Context(), hangs)
		defer cancel()
		s, endpoints := &servers{c, t, ctx}, "--endpoints="+c.Endpoints()[0]
		read := func() bool { return strings.Contains(s.run(current, "get", "key", endpoints), "kept") }
		s.must(s.StartAll())
		s.await("the key is written", func() bool { s.run(current, "put", "key", "kept", endpoints); return read() })
		s.Nodes[0].Args = []string{"--priority=255"}
		for range 2 { // the first start records it
			s.launch(0, released)
			s.stops(0, "priority is out of range")
		}
		s.launch(0, current)
		s.await("the key is read", read)
	})
}
