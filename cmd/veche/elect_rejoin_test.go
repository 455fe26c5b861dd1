package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// A team is three listed voters with a secret and no client ports, which keep their directories in their releases.
type team struct {
	*testbed.Cluster
	all       []*testbed.Member
	secondary *testbed.Member // a second process on the first machine; it has not started
	releases  string
	token     int64 // the latest
}

// withTeam runs a test once the team serves from release 1, and has stored a value.
func withTeam(t *testing.T, test func(*team)) {
	t.Parallel()
	testbed.Options{Secret: true}.Virtual(t, 0, func(bed *testbed.Cluster) {
		a, b, c := addABC(bed)
		g := &team{Cluster: bed, all: []*testbed.Member{a, b, c}, releases: bed.TempDir()}
		g.secondary = a.Beside("further")
		for _, m := range g.all {
			g.start(m, 1)
		}
		for _, m := range g.all {
			m.App().MustHear("deploy 0")
		}
		g.elects(a)
		g.run(a, "put", "kept", "yes")
		for _, m := range g.all { // the put has waited only for a majority
			g.run(m, "get", "kept")
		}
		test(g)
	})
}

func (g *team) dir(m *testbed.Member, release int) string {
	return filepath.Join(g.releases, fmt.Sprint(m.Name, release))
}

func (g *team) start(m *testbed.Member, release int, flags ...string) *testbed.Application {
	m.Env = []string{"VECHE_DEPLOY=waiting"}
	return m.Elect(append([]string{peersFlag(g.all...), "--data-dir=" + g.dir(m, release)}, flags...)...)
}

// run runs a command at a member's peer port, and returns its output.
func (g *team) run(m *testbed.Member, args ...string) string {
	g.Helper()
	code, out := g.try(m, args...)
	if code != 0 {
		g.Fatalf("%q has ended with %d: %s", args, code, out)
	}
	return out
}

func (g *team) try(m *testbed.Member, args ...string) (int, string) {
	var out strings.Builder
	code := run(g.Context(), slices.Concat(args, m.Flags, []string{"--endpoints=" + m.PeerAddr()}), &out, &out)
	return code, out.String()
}

// elects has a member win and leave an election, and checks that the token has risen.
func (g *team) elects(m *testbed.Member) {
	g.Helper()
	token := m.App().Win("job")
	if token <= g.token {
		g.Fatalf("the token %d has followed %d", token, g.token)
	}
	g.token = token
	m.App().Say("withdraw job")
	m.App().Say("done job %d", token)
}

// mustBeWhole waits until all three vote and no other member is left, and checks the value and the tokens.
func (g *team) mustBeWhole() {
	g.Helper()
	a := g.all[0]
	g.Await(func(context.Context) error {
		code, out := g.try(a, "status")
		if code != statusHealthy || strings.Count(out, "follower") != 2 || strings.Contains(out, "learner") {
			return fmt.Errorf("the status is %d: %s", code, out)
		}
		return nil
	})
	if got := g.run(a, "get", "kept"); !strings.Contains(got, "yes") {
		g.Fatalf("the value is %q", got)
	}
	g.elects(a)
}

// Goal: a deploy into new directories, its rollback and the next deploy keep the cluster. A start ends once it votes.
func TestRejoin_DeployAndRollback(t *testing.T) {
	withTeam(t, func(g *team) {
		for _, release := range []int{2, 1, 2} {
			for _, m := range g.all {
				m.SlowDisk(100 * time.Millisecond) // so that a learner can read long before it votes
				m.Stop()
				began, app := time.Now(), g.start(m, release)
				app.MustHear("returning")
				if app.MustHear("deploy 0"); time.Since(began) > 5*time.Second {
					g.Errorf("%s has needed %v for its seat", m, time.Since(began))
				}
				if list := g.run(m, "member", "list"); strings.Count(list, "\n"+m.Name+" ") != 1 {
					g.Fatalf("the deploy goes on before %s has replaced its old member: %s", m, list)
				}
			}
			g.mustBeWhole()
		}
		for _, m := range g.all {
			_, err := os.Stat(filepath.Join(g.dir(m, 1), "set-aside", "identity"))
			testenv.Check(g, err)
		}
	})
}

// Goal: a deploy that waits until a process is ready does not go on before its voter has the vote again.
// Method: kill the next voter at once. With the old member, that would be a majority of the old voters.
func TestRejoin_IsReadyOnceItVotes(t *testing.T) {
	for _, asked := range []string{"holder", "further"} {
		t.Run(asked, func(t *testing.T) {
			withTeam(t, func(g *team) {
				for _, m := range g.all {
					m.SlowDisk(time.Second) // so that the change of voters takes long
				}
				a := g.all[0]
				a.Stop()
				app := g.start(a, 2)
				if app.MustHear("returning"); asked == "further" {
					app = g.start(g.secondary, 2, "--data-dir="+g.dir(a, 2))
				}
				app.AwaitUnready("does not vote yet")
				g.Until("it is ready", func() bool {
					app.Say("ready 0")
					return app.MustHear("ready 0") == "ready 0"
				})
				g.all[1].Kill()
				for _, m := range g.all {
					m.HealDisk()
				}
				g.elects(app.Member())
			})
		})
	}
}

// Goal: a voter with an outdated directory takes its seat again on a full disk, since it keeps its reserve.
func TestRejoin_OnAFullDisk(t *testing.T) {
	withTeam(t, func(g *team) {
		b := g.all[1]
		onItsDisk := "--data-dir=" + b.Dir()
		b.Stop()
		g.start(b, 1, onItsDisk).MustHear("deploy 0")
		b.Stop()
		g.start(b, 2).MustHear("deploy 0")
		b.Stop()
		app := g.start(b, 1, onItsDisk)
		b.MustLog("serving")
		if b.FillDisk(0); strings.Contains(b.Log(), "was outdated") {
			g.Fatal("the disk was filled too late")
		}
		b.MustLog("was outdated")
		app.MustHear("deploy 0")
		b.FillDisk(0)
		g.Until("the status tells of the disk", func() bool {
			_, out := g.try(b, "status")
			return strings.Contains(out, "warning from b: the disk is full")
		})
		b.HealDisk()
		g.mustBeWhole()
	})
}

// Goal: a deploy and a rollback that wait for nothing cannot outrun the voters that come back.
func TestRejoin_QuickDeploy(t *testing.T) {
	withTeam(t, func(g *team) {
		for _, release := range []int{2, 1} {
			g.all[0].Stop()
			for k, m := range g.all {
				if k < 2 {
					g.all[k+1].Terminate() // even before the new process has started
				}
				g.Pass(time.Second)
				if g.start(m, release); k < 2 {
					testenv.Check(g, g.all[k+1].Exit())
				}
			}
			g.all[2].App().MustHear("deploy 0")
			g.mustBeWhole()
		}
	})
}

// Goal: a voter with its directory just starts, and one that stops after a machine was lost long ago does not wait.
func TestRejoin_OrdinaryRestartsDoNotWait(t *testing.T) {
	withTeam(t, func(g *team) {
		a, b := g.all[0], g.all[1]
		a.Stop()
		g.start(a, 1).MustHear("started")
		g.mustBeWhole()
		a.Kill()
		g.Pass(11 * time.Second)
		began := time.Now()
		if b.Stop(); time.Since(began) > time.Second {
			g.Errorf("the stop has taken %v", time.Since(began))
		}
	})
}

// Goal: a voter that an operator removes while it runs stays out, until its directory is moved away.
func TestRejoin_RemovedVoterStaysOut(t *testing.T) {
	withTeam(t, func(g *team) {
		a, c := g.all[0], g.all[2]
		g.Pass(3 * time.Second)
		g.run(a, "member", "remove", "c")
		c.MustExitWith(exitRefused, "removed", "stays out")
		g.Pass(11 * time.Second)
		g.start(c, 1)
		c.MustExitWith(exitRefused, "removed", "stays out")
		g.start(c, 2)
		g.mustBeWhole()
	})
}

// Goal: a second machine with a voter's name stays out while that answers. It takes the seat after a TTL of silence,
// and then the first one stays out.
func TestRejoin_TwinsDoNotTakeTurns(t *testing.T) {
	testenv.Long(t)
	withTeam(t, func(g *team) {
		a, b, c, twin := g.all[0], g.all[1], g.all[2], g.Add("twin")
		asC := []string{"--name=c", "--peers=" + testbed.List(a, b) + ",c=" + twin.PeerAddr()}
		g.start(twin, 1, asC...)
		twin.MustExitWith(exitRefused, "another server is the voter c")
		g.mustBeWhole()

		c.Pause()
		began := time.Now()
		if g.start(twin, 1, asC...).MustHear("deploy 0"); time.Since(began) < 2*time.Second {
			g.Errorf("the twin has taken the seat after %v", time.Since(began))
		}
		c.Resume()
		c.MustExitWith(exitRefused)
		g.start(c, 1)
		c.MustExitWith(exitRefused, "another server is the voter c")
		g.mustBeWhole()
	})
}

// Goal: if a majority restarts with empty directories, it founds no cluster beside stored keys, and logs the remedy.
// The cluster serves again once a majority has its directories back.
func TestRejoin_MajorityNeedsItsDirectories(t *testing.T) {
	testenv.Long(t)
	withTeam(t, func(g *team) {
		a, b := g.all[0], g.all[1]
		a.Kill()
		b.Kill()
		g.start(a, 2)
		g.start(b, 2)
		a.MustLog("ERROR", "stored keys would be lost", "veche recover", "outlast deploys")
		if g.Pass(time.Minute); strings.Contains(a.Log(), "has not answered") {
			g.Errorf("it advises to start a voter that runs:\n%s", a.Log())
		}
		b.Stop()
		g.start(b, 1)
		a.App().MustHear("deploy 0")
		g.mustBeWhole()
	})
}

// Goal: a voter that loses its directory again at any moment of its return still gets its seat.
// So does one that keeps it.
func TestRejoin_SurvivesInterruptions(t *testing.T) {
	testenv.Long(t)
	withTeam(t, func(g *team) {
		c, release := g.all[2], 1
		for k, after := range []time.Duration{0, 5, 20, 300, 310, 330, 400, 450, 560, 600} {
			c.Kill()
			release += k % 2
			g.start(c, release)
			g.Pass(after * time.Millisecond)
		}
		g.mustBeWhole()
	})
}

// Goal: a steward that is not listed takes part through the peer ports, and the elections can be seen there.
func TestPeerPort_ServesAMembersKeys(t *testing.T) {
	withTeam(t, func(g *team) {
		a, d := g.all[0], g.Add("d")
		d.Elect("--endpoints=" + a.PeerAddr()).Win("other")
		if out := g.run(a, "elections"); !strings.Contains(out, "other") {
			g.Errorf("the elections are %q", out)
		}
		g.mustBeWhole()
	})
}
