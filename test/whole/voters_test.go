package whole

import (
	"fmt"

	"veche/internal/dev/testbed"
)

// startVoters starts three stewards that form a cluster, and keep their disks.
func (r *run) startVoters() *group {
	g := &group{run: r, masters: r.newMasters("voters"), machines: []*testbed.Member{r.Add("v1"), r.Add("v2"), r.Add("v3")}}
	for _, m := range g.machines {
		m.Elect("--peers="+testbed.List(g.machines...), "--listen-client="+m.ClientAddr(), fmt.Sprint("--ttl=", ttl))
		g.masters.campaign(m)
	}
	g.recovers = func() {
		g.Settle(g.machines...)
		g.masters.awaitWrite()
	}
	return g
}
