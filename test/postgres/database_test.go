//go:build postgres

package postgres

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
)

// mustKeepATerm repeats an event until a term has outlasted it, since a busy machine can end a term too.
// The renewals after the event take longer than a promise from before it lasts.
func (g *team) mustKeepATerm(event func()) {
	g.Helper()
	for range 3 {
		master := g.masterAfter(term{})
		event()
		if g.awaitRenewals(4); master.runs() {
			return
		}
		g.Log("the term has ended")
	}
	g.Fatal("no term has outlasted the event")
}

// Goal: with the default timeout, a term outlasts a crash of the database and a restart that takes some seconds.
func TestDatabase_Restarts(t *testing.T) {
	g, _ := startTeam(t, "--witness-timeout=12s")
	g.mustKeepATerm(func() { testenv.Check(t, errors.Join(g.db.Kill(), g.db.Start())) })
	g.mustKeepATerm(func() {
		testenv.Check(t, g.db.Stop())
		<-time.After(5 * time.Second)
		testenv.Check(t, g.db.Start())
	})
}

// Goal: in a long outage the job stops, and no other one starts. There is a master again when the database returns.
func TestDatabase_IsDownForLong(t *testing.T) {
	g, master := startTeam(t)
	testenv.Check(t, g.db.Stop())
	master.member.MustLog("the cluster has no cover")
	master = g.awaitNoMaster()
	terms := len(g.terms())
	if <-time.After(10 * time.Second); len(g.terms()) != terms {
		t.Error("a job has started without the database")
	}
	testenv.Check(t, g.db.Start())
	g.masterAfter(master)
}

// Goal: the candidates follow a fail-over to a synchronous standby, also if the master is lost with the primary.
func TestDatabase_FailsOver(t *testing.T) {
	t.Parallel()
	g := newTeam(t, pgserver.For(t))
	standby, err := g.db.Standby(pgserver.Config{})
	testenv.Check(t, err)
	pgserver.Keep(t, standby)
	g.url = "postgres://app:" + pgserver.Password + "@" + standby.Addr() + "," + g.db.Addr() + "/app"
	master := g.startThree()
	testenv.Check(t, g.db.Kill())
	g.signalAll(master.member, syscall.SIGKILL)
	g.Others(master.member)[0].MustLog("the cluster has no cover")
	g.awaitNoMaster()
	testenv.Check(t, standby.Promote())
	g.db = standby
	g.awaitRenewals(2)
	g.masterAfter(master)
	g.start(master.member)
	g.awaitVoters(3)
}

// Goal: tokens do not fall when an old dump is restored, under a running cluster or while no candidate runs.
// Method: the dump is of an earlier cluster, which had another secret.
func TestDatabase_IsRestoredFromADump(t *testing.T) {
	g, master := startTeam(t)
	dump, err := g.db.Dump()
	testenv.Check(t, err)
	const epoch = "record->>'epoch'"
	dumped := g.row(epoch)
	restart := func() {
		for _, m := range g.Members {
			g.start(m)
		}
		master = g.masterAfter(master)
		g.awaitVoters(3)
	}
	g.killAll()
	restart()
	if g.row(epoch) == dumped {
		t.Fatal("the cluster has not begun again")
	}

	g.sql(dump)
	g.awaitRow(epoch + " <> '" + dumped + "'")
	master = g.masterAfter(term{})
	g.signalAll(master.member, syscall.SIGKILL)
	master = g.masterAfter(master)

	g.killAll()
	g.sql(dump)
	restart()
}

// Goal: candidates work through PgBouncer with one pooled connection, and a term outlasts a restart of it.
func TestDatabase_IsBehindAPooler(t *testing.T) {
	t.Parallel()
	g := newTeam(t, pgserver.For(t))
	pooler, err := g.db.Pooler(pgserver.Config{Settings: []string{"default_pool_size=1"}})
	testenv.Check(t, err)
	pgserver.Keep(t, pooler)
	g.url = pooler.URL()
	g.startThree("--witness-timeout=12s")
	g.mustKeepATerm(func() { testenv.Check(t, errors.Join(pooler.Kill(), pooler.Start())) })
	master := g.masterAfter(term{})
	g.signalAll(master.member, syscall.SIGKILL)
	g.masterAfter(master)
}
