package whole

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// startVoters starts three stewards that form a cluster, and keep their disks. The first has a secondary process
// beside it. That process and the last voter are preferred.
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

// redeployVoter starts one voter with an empty directory, and then with an earlier one, as a deploy and its
// rollback do.
// It takes its seat again each time, while a further fault strikes.
func (g *group) redeployVoter() {
	m, earlier := pick(g.draws, g.machines[1:3]...), filepath.Join(g.TempDir(), "earlier")
	for _, change := range []func(){
		func() { testenv.Check(g, os.Rename(m.Dir(), earlier)) },
		func() { m.Wipe(); testenv.Check(g, os.Rename(earlier, m.Dir())) },
	} {
		g.recovers()
		id := m.Status().ID
		pick(g.draws, m.Kill, m.Stop)()
		change()
		g.Pass(upTo(g.draws, ttl))
		g.start(m)
		g.Pass(upTo(g.draws, time.Second/2))
		g.suffer([]fault{restartingIfFull(m, pick(g.draws, machineFaults...))}, []*group{g})
		g.Until(m.Name+" is a new member", func() bool { return g.machines[0].AwaitVoters(g.machines[:3]...)[m.Name] != id })
	}
}

// restartingIfFull starts a voter again after a fault, as its package would, if it has found its disk full. A voter
// has no reserve until it has its seat.
func restartingIfFull(voter *testbed.Member, strike fault) fault {
	return func(g *group, m *testbed.Member) func() {
		end := strike(g, m)
		return func() {
			end()
			g.Pass(time.Second) // it may be on its way out
			if !voter.Runs() {
				voter.MustExit("the disk is full")
				g.saw("a start on a full disk")
				g.start(voter)
			}
		}
	}
}
