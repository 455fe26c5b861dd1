//go:build postgres

package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// A lone is the only candidate of an election, with the default TTL and a link of its own.
type lone struct {
	name     string
	link     *pgserver.Link
	lasts    func() bool  // its first term
	renewals atomic.Int64 // that have passed the link since the event
}

// startLone returns a master that is a command or an application.
func (g *team) startLone(name, addr string, command bool) *lone {
	l, m := &lone{name: name, link: pgserver.LinkTo(g.TB, addr)}, g.add(name)
	if command {
		p := m.Exec(m.Program, "elect", name, "--store", l.link.URL(), "--once", "--", "sh", "-c", "echo runs; read -r _")
		g.Cleanup(func() { p.Kill(); p.Log.AwaitEnd() })
		p.Out.Expect("runs")
		l.lasts = p.Runs
		return l
	}
	w := m.Elect("--store", l.link.URL()).Work(name)
	w.NextToken()
	l.lasts = func() bool { return w.Jobs()[0].Ended.IsZero() }
	return l
}

// strike has event called with each query, from the nth one after the next renewal on. It numbers them from 0.
func (l *lone) strike(nth int64, event func(query int64)) {
	var queries atomic.Int64 // from that renewal on
	l.link.Tap(func(query string) {
		if queries.Load() == 0 && !isRenewal(query) {
			return
		}
		if n := queries.Add(1) - 1 - nth; n >= 0 {
			if event(n); isRenewal(query) {
				l.renewals.Add(1)
			}
		}
	})
}

// mustOutlast waits until each master has sent some renewals since its event, and checks that no term has ended.
func (g *team) mustOutlast(all []*lone, renewals int64) {
	g.Helper()
	g.Until("the leases are renewed", func() bool {
		return !slices.ContainsFunc(all, func(l *lone) bool { return l.lasts() && l.renewals.Load() < renewals })
	})
	for _, l := range all {
		if !l.lasts() {
			g.Errorf("the term of %s has ended", l.name)
		}
	}
}

// Goal: at the default TTL, a term outlasts a sudden delay of 4.5 s in every request, and then a steady one of 5 s.
// It also outlasts a connection that is silently dropped, and a silence of 7 s.
// Method: each event begins at a renewal, and at the last poll before one.
func TestStore_OutlastsASlowDatabase(t *testing.T) {
	for name, event := range map[string]func(l *lone, query int64){
		"slow": func(_ *lone, query int64) {
			if <-time.After(4500 * time.Millisecond); query > 1 {
				<-time.After(500 * time.Millisecond)
			}
		},
		"dropped": func(l *lone, query int64) {
			if query == 0 {
				l.link.Drop()
			}
		},
		"silent": func(l *lone, query int64) {
			if query == 0 {
				l.link.Cut(true)
				time.AfterFunc(7*time.Second, func() { l.link.Cut(false) })
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newStoreTeam(t)
			var all []*lone
			for i := range 4 {
				all = append(all, g.startLone(fmt.Sprint("m", i), g.db.Addr(), i < 2))
			}
			for i, l := range all {
				l.strike(int64(i%2*3), func(query int64) { event(l, query) })
			}
			g.mustOutlast(all, 6)
		})
	}
}

// Goal: a term outlasts a pool in which each request waits for longer than a fifth of the TTL, although none fails.
func TestStore_OutlastsABusyPool(t *testing.T) {
	g := newStoreTeam(t)
	pooler, err := g.db.Pooler(pgserver.Config{Settings: []string{"default_pool_size=1"}})
	testenv.Check(t, err)
	pgserver.Keep(t, pooler)
	all := []*lone{g.startLone("command", pooler.Addr(), true), g.startLone("application", pooler.Addr(), false)}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan int, 1)
	go func() { ended <- pooler.Occupy(ctx, 3500*time.Millisecond) }()
	testenv.Check(t, g.db.AwaitSQL("select count(*) from pg_stat_activity where wait_event = 'PgSleep'", "1"))
	for _, l := range all {
		l.strike(0, func(int64) {})
	}
	g.mustOutlast(all, 6)
	if stop(); <-ended < 3 || strings.Count(pooler.Log(), "login attempt") != len(all)+1 {
		t.Error("the pool was not busy, or a client has connected again")
	}
}

// startSlowMaster returns a master whose requests have taken 3 s for a while, and its link.
func (g *team) startSlowMaster() (term, *pgserver.Link) {
	link := pgserver.LinkTo(g.TB, g.db.Addr())
	g.elect(g.add("slow"), "--store", link.URL())
	master := g.masterAfter(term{})
	l := &lone{link: link, lasts: master.runs}
	l.strike(0, func(int64) { <-time.After(3 * time.Second) })
	g.mustOutlast([]*lone{l}, 2)
	return master, link
}

// Goal: a master that is stopped while each request takes longer than its usual time for leaving still resigns.
func TestStore_ResignsOverASlowLink(t *testing.T) {
	g := newStoreTeam(t)
	master, _ := g.startSlowMaster()
	g.elect(g.add("next"))
	g.awaitKeys(2)
	g.signalAll(master.member, syscall.SIGTERM)
	if line := g.masterAfter(master).member.MustLog("took over"); !strings.Contains(line, "stopped by SIGTERM") {
		t.Errorf("the next master logs %s", line)
	}
}

// Goal: a further signal ends the wait to resign. Method: the link is cut, so the wait would last until the lease ends.
func TestStore_StopsResigningAtASecondSignal(t *testing.T) {
	g := newStoreTeam(t)
	master, link := g.startSlowMaster()
	link.Cut(true)
	p := master.member.Process()
	g.Until("the steward exits", func() bool {
		g.Pass(250 * time.Millisecond)
		return p.Process.Signal(syscall.SIGTERM) != nil
	})
	if p.Log.AwaitEnd(); strings.Contains(master.member.Log(), "lost the lease") {
		t.Error("the steward has waited until its lease has ended")
	}
}

// startPair returns a master, and the links of that and of its standby. They have the TTL for a provider's pooler.
func (g *team) startPair() (master term, links []*pgserver.Link) {
	for i := range 2 {
		links = append(links, pgserver.LinkTo(g.TB, g.db.Addr()))
		g.elect(g.add(fmt.Sprint("m", i)), "--store", links[i].URL(), "--ttl=40s")
		g.awaitKeys(i + 1)
	}
	g.Members[1].MustLog("waiting")
	return g.masterAfter(term{}), links
}

// Goal: a master that is stopped after its connection was silently dropped still resigns.
// Method: the signal comes at once, or when a poll is overdue and has not run out of time.
func TestStore_ResignsAfterADroppedConnection(t *testing.T) {
	for _, after := range []time.Duration{0, 4 * time.Second} {
		t.Run(after.String(), func(t *testing.T) {
			g := newStoreTeam(t)
			master, links := g.startPair()
			links[0].Drop()
			g.Pass(after)
			g.signalAll(master.member, syscall.SIGTERM)
			if line := g.masterAfter(master).member.MustLog("took over"); !strings.Contains(line, "stopped by SIGTERM") {
				t.Errorf("the next master logs %s", line)
			}
		})
	}
}

// Goal: a standby gives up a connection that was silently dropped after 6 s, and not after two fifths of its TTL.
// Method: the link drops it at a transaction, since the standby does not log that a LISTEN has failed.
func TestStore_StandbyLeavesADroppedConnection(t *testing.T) {
	g := newStoreTeam(t)
	master, links := g.startPair()
	drop := sync.OnceFunc(links[1].Drop)
	links[1].Tap(func(query string) {
		if strings.Contains(query, "set transaction") {
			drop()
		}
	})
	g.signalAll(master.member, syscall.SIGTERM)
	_, rest, _ := strings.Cut(g.masterAfter(master).member.MustLog("the store fails"), " for=")
	if waited, err := time.ParseDuration(strings.Fields(rest)[0]); err != nil || waited >= 16*time.Second {
		t.Errorf("the standby has waited for %s", rest)
	}
}

// Goal: a term outlasts five stale connections of a pooler. Method: the link drops that many, one after the other.
func TestStore_OutlastsStaleConnections(t *testing.T) {
	g := newStoreTeam(t)
	master, links := g.startPair()
	l := &lone{link: links[0], lasts: master.runs}
	l.strike(1, func(query int64) {
		if query < 5 {
			l.link.Drop()
		}
	})
	g.mustOutlast([]*lone{l}, 3)
}

// Goal: at a delay of a twelfth of the TTL, a put waits for at most three other requests.
func TestStore_PutsAtAModerateDelay(t *testing.T) {
	g := newStoreTeam(t)
	link := pgserver.LinkTo(t, g.db.Addr())
	app := g.add("app").Elect("--store", link.URL())
	token := app.Work("job").NextToken()
	l := &lone{link: link, lasts: app.Member().Runs}
	l.strike(0, func(int64) { <-time.After(1200 * time.Millisecond) })
	g.mustOutlast([]*lone{l}, 2)
	const puts = 5
	before := link.Queries.Load()
	for n := range int64(puts) {
		app.Say("put %d job %d k v", n, token)
		testenv.Check(t, g.db.AwaitSQL("select max(version) from veche where kind = 'value'", fmt.Sprint(n+1)))
	}
	if requests := link.Queries.Load() - before; requests > 4*puts {
		t.Errorf("%d puts have taken %d requests", puts, requests)
	}
}
