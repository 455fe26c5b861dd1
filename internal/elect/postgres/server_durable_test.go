//go:build postgres

package postgres_test

import (
	"context"
	"errors"
	"strconv"
	"syscall"
	"testing"

	"veche/internal/dev/testenv"
	"veche/internal/elect/postgres"
)

// waiting ends a query about the clients' commits that wait for the standby.
const waiting = backends + " and wait_event = 'SyncRep'"

// Goal: an acknowledged write outlasts a crash, although the role has synchronous_commit=off.
// Method: the writer of the server's log is stopped and then killed. A later write of the application is lost.
func TestWrite_OutlastsACrash(t *testing.T) {
	s := newServer(t, "restart_after_crash=off", "autovacuum=off", "bgwriter_delay=10s", "wal_writer_delay=10s")
	s.sql("alter role app set synchronous_commit = off; create table orders (); grant all on orders to app")
	c, app := open(t, s.URL()), connect(t, s.URL())
	c.do(notes.Creation()...)
	s.sql("checkpoint")
	const writer = " from pg_stat_activity where backend_type = 'walwriter'"
	s.await("select wait_event"+writer, "WalWriterMain")
	pid, err := strconv.Atoi(s.sql("select pid" + writer))
	testenv.Check(t, err)
	testenv.Check(t, syscall.Kill(pid, syscall.SIGSTOP))
	_, written := c.run(t.Context(), addNote)
	app.do("insert into orders default values")
	testenv.Check(t, errors.Join(syscall.Kill(pid, syscall.SIGKILL), written))
	until(t, "the server ends", func() bool { return !s.Runs() })
	testenv.Check(t, s.Start())
	s.expect("select count(*) from orders", "0")
	s.expect(countNotes, "1")
}

// Goal: a write that the synchronous standby lacks is not acknowledged, and counts as one that may have taken effect.
// Method: the standby is down, and the wait for it ends in each way in which the write stays visible.
// Last, the client gives up.
func TestWrite_NeedsTheStandby(t *testing.T) {
	s := newServer(t)
	standby := s.further(s.Standby)
	s.sql("alter role app set client_min_messages = error; alter role app set synchronous_commit = local")
	open(t, s.URL()).do(notes.Creation()...)
	testenv.Check(t, standby.Stop())
	ends := []func(){
		func() { s.sql("select pg_cancel_backend(pid)" + waiting) },
		func() { s.sql("select pg_terminate_backend(pid)" + waiting) },
		func() { testenv.Check(t, errors.Join(s.Kill(), s.Start())) },
	}
	for k, end := range ends {
		result := open(t, s.URL()).begin(t.Context(), addNote)
		s.awaitWait(result)
		end()
		mustHaveCause(t, <-result, postgres.Unanswered)
		s.await(countNotes, strconv.Itoa(k+1))
	}

	ctx, giveUp := context.WithCancel(t.Context())
	result := open(t, s.URL()).begin(ctx, addNote)
	s.awaitWait(result)
	giveUp()
	mustHaveCause(t, <-result, postgres.Unanswered)
	testenv.Check(t, standby.Start())
	open(t, s.URL()).do(addNote)
	standby.await(countNotes, strconv.Itoa(len(ends)+2))
}

// awaitWait waits until a script waits for the standby, and ends the test if that returns instead.
func (s server) awaitWait(result <-chan error) {
	s.t.Helper()
	until(s.t, "a script waits for the standby", func() bool {
		if len(result) > 0 {
			s.t.Fatalf("a script has returned %v without the standby", <-result)
		}
		return s.sql("select count(*)"+waiting) == "1"
	})
}

// Goal: the client reads no replica, follows a fail-over by its list of hosts, and finds its last write.
func TestClient_FollowsAFailOver(t *testing.T) {
	s := newServer(t)
	standby := s.further(s.Standby)
	c := open(t, at(standby.Addr()+","+s.Addr()))
	c.do(append(notes.Creation(), addNote)...)
	testenv.Check(t, s.Kill())
	c.mustRefuse() // on the connection that it has kept
	c.mustRefuse("replica")
	testenv.Check(t, standby.Promote())
	if got := c.do(addNote, countNotes); got != "2" {
		t.Errorf("the new primary has %s rows", got)
	}
}
