package whole

import (
	"fmt"

	"veche/internal/dev/testbed"
)

// startVoters starts three stewards that form a cluster, and keep their disks. The first has a further process beside it.
// That process and the last voter are preferred.
func (r *run) startVoters() *group {
	voters := []*testbed.Member{r.Add("v1"), r.Add("v2"), r.Add("v3")}
	g := &group{run: r, masters: r.newMasters("voters"), machines: append(voters, voters[0].Beside("v1+"))}
	for i, m := range g.machines {
		m.Env = append(m.Env, "VECHE_YIELD=1")
		m.Elect("--peers="+testbed.List(voters...), "--listen-client="+m.ClientAddr(), fmt.Sprint("--ttl=", ttl), fmt.Sprint("--priority=", i/2))
		g.masters.campaign(m)
	}
	g.recovers = func() {
		g.Settle(voters...)
		g.masters.awaitWrite()
	}
	return g
}
