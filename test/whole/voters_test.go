package whole

import (
	"fmt"

	"veche/internal/dev/testbed"
)

// startVoters starts three stewards that form a cluster, and keep their disks. The last one is preferred.
func (r *run) startVoters() *group {
	g := &group{run: r, masters: r.newMasters("voters"), machines: []*testbed.Member{r.Add("v1"), r.Add("v2"), r.Add("v3")}}
	for i, m := range g.machines {
		m.Env = append(m.Env, "VECHE_YIELD=1")
		m.Elect("--peers="+testbed.List(g.machines...), "--listen-client="+m.ClientAddr(), fmt.Sprint("--ttl=", ttl), fmt.Sprint("--priority=", i/2))
		g.masters.campaign(m)
	}
	g.recovers = func() {
		g.Settle(g.machines...)
		g.masters.awaitWrite()
	}
	return g
}
