package testbed

import (
	"testing"
	"time"
)

// Goal: stewards work with servers and as voters, on the bed's clock. Method: a paused master is replaced after
// its TTL, and gives no promise when it wakes. A killed one releases nothing.
func TestElect_ReplacesAMasterAfterItsTTL(t *testing.T) {
	for _, servers := range []int{1, 0} {
		Options{TLS: true}.Virtual(t, servers, func(c *Cluster) {
			all, service := []*Member{c.Add("a"), c.Add("b"), c.Add("c")}, "--endpoints="+c.Members[0].ClientAddr()
			if servers == 0 {
				service = "--peers=" + List(all...)
			}
			for _, m := range all {
				m.Elect(service, "--ttl=4s")
			}
			token := all[0].App().Win("job")
			succeeds := func(m *Member) {
				began, before := time.Now(), token
				if token = m.App().Win("job"); token <= before || time.Since(began) < 2*time.Second || time.Since(began) > 6*time.Second {
					c.Errorf("the token %d has followed %d after %v", token, before, time.Since(began))
				}
			}
			all[0].Pause()
			succeeds(all[1])
			all[0].App().Say("ask 1")
			all[0].Resume()
			all[0].App().MustHear("valid 1 0")
			all[1].Kill()
			succeeds(all[2])
		})
	}
}
