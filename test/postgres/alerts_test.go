//go:build postgres && prometheus

package postgres

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// A watchedTeam is three candidates that a Prometheus scrapes.
type watchedTeam struct {
	*team
	holds func(query string)
}

// newWatchedTeam returns one that uses the store, or else a list of voters. None of them runs yet.
func newWatchedTeam(t *testing.T, store bool) watchedTeam {
	g := watchedTeam{team: newStoreTeam(t)}
	var targets []string
	for _, name := range []string{"a", "b", "c"} {
		m := g.add(name)
		if targets = append(targets, m.HTTPAddr()); !store {
			m.Env = nil
		}
	}
	g.store, g.holds = store, g.Prometheus("../../deploy/prometheus/alerts.yaml", map[string][]string{"app": targets})
	return g
}

func (g watchedTeam) start(m *testbed.Member, flags ...string) {
	flags = append(flags, "--name="+m.Name, "--listen-metrics="+m.HTTPAddr(), "--ttl=6s")
	if !g.store {
		flags = append(flags, "--peers="+testbed.List(g.Members...), "--data-dir="+m.Dir())
	}
	g.elect(m, flags...)
}

// startAll returns the first term, once Prometheus has seen all in the queue.
func (g watchedTeam) startAll() term {
	for _, m := range g.Members {
		g.start(m)
	}
	g.awaitQueued(3)
	return g.masterAfter(term{})
}

func (g watchedTeam) awaitQueued(n int) {
	g.Helper()
	g.holds(fmt.Sprintf("sum(veche_elect_queued) == %d and min(timestamp(up)) > %d", n, time.Now().Unix()+1))
}

func (g watchedTeam) stop(m *testbed.Member) {
	m.Terminate()
	_ = m.Exit() // it has the code of its job
}

// mustFireOnly waits for an alert about the election job, and checks that no other of candidates has ever fired.
// It waits in two steps, since an alert may be pending for longer than the test bed's timeout.
func (g watchedTeam) mustFireOnly(alert string) {
	g.Helper()
	g.holds(fmt.Sprintf(`count_over_time(ALERTS{alertname=%q}[1h]) > 30 or ALERTS{alertstate="firing"}`, alert))
	g.holds(fmt.Sprintf(`ALERTS{alertname=%q,alertstate="firing",job="app",election="job"}`, alert))
	g.holds(fmt.Sprintf(`absent_over_time(ALERTS{alertname!~"%s|VecheNoLeader",alertstate="firing"}[1h])`, alert))
}

var incidents = map[string]func(watchedTeam){
	"outage": func(g watchedTeam) {
		master := g.startAll()
		if g.store {
			testenv.Check(g, g.db.Stop())
		} else {
			for _, m := range g.Others(master.member) {
				g.signalAll(m, syscall.SIGKILL)
			}
		}
		g.mustFireOnly("VecheNoMaster")
	},
	"all are gone": func(g watchedTeam) {
		g.startAll()
		g.killAll()
		g.mustFireOnly("VecheNoMaster")
	},
	"containers are killed": func(g watchedTeam) {
		for master, n := g.startAll(), 0; n < 3; n++ {
			g.signalAll(master.member, syscall.SIGKILL)
			next := g.masterAfter(master)
			g.start(master.member)
			g.awaitQueued(3)
			master = next
		}
		g.holds(`sum(increase(veche_elect_takeovers_total{reason="lost"}[1h])) >= 3`)
		g.mustFireOnly("VecheMasterChanges")
	},
	"the only standbys cannot join": func(g watchedTeam) {
		g.start(g.Members[0])
		for _, m := range g.Members[1:] {
			if g.store {
				g.start(m, "--store="+strings.Replace(g.url, pgserver.Password, "wrong", 1))
			} else {
				g.start(m, "--check=false")
			}
		}
		g.mustFireOnly("VecheNoStandby")
	},
	"rolling deploys": func(g watchedTeam) {
		g.startAll()
		for range 3 {
			for _, m := range g.Members {
				g.stop(m)
				g.start(m)
				g.awaitQueued(3)
			}
		}
		g.holds(`sum(increase(veche_elect_takeovers_total{reason="stopped"}[1h])) >= 6`)
		g.holds(`absent(ALERTS)`) // none is pending either
		g.holds(`absent_over_time(ALERTS{alertstate="firing"}[1h])`)
	},
}

// Goal: each shipped alert for candidates fires in its incident and in no other, with the store and with voters.
func TestPrometheus_PagesForMasters(t *testing.T) {
	t.Parallel()
	for name, incident := range incidents {
		for _, store := range []bool{true, false} {
			t.Run(fmt.Sprint(name, "/store=", store), func(t *testing.T) { incident(newWatchedTeam(t, store)) })
		}
	}
}

// Goal: a crash loop of the only candidate fires the alert, although each crash resets its counters.
func TestPrometheus_PagesForALoneCrashLoop(t *testing.T) {
	g := newWatchedTeam(t, true)
	m, master := g.Members[0], term{}
	for n := 0; ; n++ {
		began := time.Now().Unix()
		g.start(m)
		if master = g.masterAfter(master); n > 0 {
			g.holds(fmt.Sprint("veche_election_failure_timestamp_seconds > ", began))
		}
		if n == 3 {
			break
		}
		testenv.Check(t, syscall.Kill(master.pid, syscall.SIGKILL))
		m.Process().MustExit(128 + int(syscall.SIGKILL))
	}
	g.mustFireOnly("VecheMasterChanges")
}

// Goal: a voter that reaches no other one fires an alert while the job still runs. Method: it restarts with a secret.
func TestPrometheus_PagesForAVoterWithAWrongSecret(t *testing.T) {
	g := newWatchedTeam(t, false)
	master := g.startAll()
	wrong := g.Others(master.member)[0]
	g.stop(wrong)
	wrong.Env = []string{"VECHE_SECRET=9f3c71d0b85e42a6c1d7e09b34f8a265d04b7c19e6a3f582b0c94d17e8635fa2"}
	g.start(wrong)
	g.holds(`count_over_time(ALERTS{alertname="VecheNoLeader"}[1h]) > 15`)
	g.holds(fmt.Sprintf(`ALERTS{alertname="VecheNoLeader",alertstate="firing",instance=%q}`, wrong.HTTPAddr()))
	g.holds(`count(ALERTS{alertstate="firing"}) == 1`)
}
