//go:build postgres

package postgres_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/pgserver"
	"veche/internal/elect/postgres"
)

// Goal: a lock of another client is named, nothing goes on waiting for it, and the refused write is not applied later.
func TestClient_GivesUpAtALock(t *testing.T) {
	s := newServer(t)
	c, holder := open(t, s.URL()), connect(t, s.URL())
	c.do(notes.Creation()...)
	holder.do("begin; lock notes in share mode")
	c.lockWait = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	err := <-c.begin(ctx, addNote)
	mustFail(t, err, "another client holds a lock", notes.Name)
	mustHaveCause(t, err, postgres.Aborted)
	s.await("select state"+backends, "idle")
	holder.do("commit")
	if got := c.do(countNotes); got != "0" {
		t.Errorf("the table has %s rows", got)
	}
}

// Goal: a client that loses the race for the table knows that nothing has taken effect, and so may try again.
// Method: it waits for the transaction of the winner, or comes after it.
func TestCreation_LosesARace(t *testing.T) {
	s := newServer(t)
	c, winner := open(t, s.URL()), connect(t, s.URL())
	winner.do("begin; create table notes (n int)")
	result := c.begin(t.Context(), notes.Creation()...)
	s.await("select wait_event_type"+backends, "Lock")
	winner.do("commit")
	mustHaveCause(t, <-result, postgres.Aborted)
	mustHaveCause(t, <-c.begin(t.Context(), notes.Creation()...), postgres.Aborted)
	c.do(addNote)
}

// Goal: the client goes on after the server has ended a statement or an idle connection, by the limits of its role.
// It is never idle in a transaction, so the shortest limit for that ends nothing.
func TestClient_OutlastsTheTimeoutsOfItsRole(t *testing.T) {
	s := newServer(t)
	s.sql("alter role app set idle_in_transaction_session_timeout = '1ms'")
	c := open(t, s.URL())
	pid := c.do(append(notes.Creation(), "select pg_backend_pid()")...)
	for range 20 {
		c.do(addNote)
	}
	s.await("select pid, state"+backends, pid+"|idle")
	connect(t, s.URL()).do("begin")
	until(t, "the limit ends another session", func() bool { return strings.Contains(s.Log(), "idle-in-transaction") })

	c.Close()
	s.sql("alter role app set statement_timeout = '500ms'; alter role app set idle_session_timeout = '1s'")
	mustFail(t, <-c.begin(t.Context(), "select pg_sleep(60)"), "statement timeout")
	until(t, "the server closes an idle connection", func() bool { return strings.Contains(s.Log(), "idle-session") })
	until(t, "a script succeeds", func() bool { return c.try(t.Context()) == nil })
}

// Goal: after a connection has died silently, the next script uses a new one.
func TestClient_LeavesASilentConnection(t *testing.T) {
	s := newServer(t)
	link := pgserver.LinkTo(t, s.Addr())
	c := open(t, link.URL())
	c.do(notes.Creation()...)
	link.Drop()
	_, failure := c.Run(t.Context(), postgres.Script{Statements: []string{addNote}, Silence: 100 * time.Millisecond})
	if failure == nil || failure.Cause != postgres.Unanswered {
		t.Fatalf("the failure is %v", failure)
	}
	mustFail(t, failure, "no answer in time")
	if got := c.do(countNotes); got != "0" {
		t.Errorf("the table has %s rows", got)
	}
}
