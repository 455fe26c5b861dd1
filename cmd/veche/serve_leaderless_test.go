package main

import (
	"strings"
	"testing"

	"veche/internal/dev/testbed"
)

func TestServe_SaysWhoKeepsItWithoutALeader(t *testing.T) {
	t.Parallel()
	// Two of three servers are killed. The third names both, again after a while, and says
	// once that there is a leader again when one of them is back.
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		n1, n2, n3 := c.Members[0], c.Members[1], c.Members[2]
		lines := func(text string) (all []string) {
			for line := range strings.Lines(n1.Logs()) {
				if strings.Contains(line, text) {
					all = append(all, line)
				}
			}
			return all
		}
		before := len(lines("the cluster has a leader"))
		n2.Kill()
		n3.Kill()
		silent := "no quorum answers it: start n2 (" + n2.PeerAddr() + ") and n3 (" + n3.PeerAddr() + ")"
		c.Until("n1 has named them twice", func() bool { return len(lines(silent)) > 1 })
		for _, line := range lines(silent) {
			if !strings.Contains(line, "level=WARN") {
				c.Errorf("it says so as %s", line)
			}
		}
		n2.Start()
		c.Until("n1 says that there is a leader", func() bool { return len(lines("the cluster has a leader")) > before })
		if after := lines("the cluster has a leader"); len(after) != before+1 || !strings.Contains(after[before], "leader=n") {
			c.Errorf("it says %q", after)
		}
	})
}
