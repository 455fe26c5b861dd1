//go:build postgres

package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"veche/internal/daemon/platform"
	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
	"veche/internal/elect/postgres"
)

// backends ends a query about the server's processes for the clients under test.
const backends = " from pg_stat_activity where application_name = 'veche'"

func TestMain(m *testing.M) {
	testenv.Isolate()
	pgserver.Isolate()
	os.Exit(m.Run())
}

// A server is a real PostgreSQL, whose errors end a test.
type server struct {
	*pgserver.Server
	t *testing.T
}

func newServer(t *testing.T, settings ...string) server {
	t.Helper()
	return server{pgserver.For(t, settings...), t}
}

// in returns the server for a subtest.
func (s server) in(t *testing.T) server { return server{s.Server, t} }

func (s server) pooler(settings ...string) *pgserver.Pooler {
	s.t.Helper()
	p, err := s.Pooler(pgserver.Config{Settings: settings})
	testenv.Check(s.t, err)
	pgserver.Keep(s.t, p)
	return p
}

// sql runs a script as the superuser.
func (s server) sql(script string) string {
	s.t.Helper()
	out, err := s.SQL(script)
	testenv.Check(s.t, err)
	return out
}

func (s server) expect(query, want string) {
	s.t.Helper()
	if got := s.sql(query); got != want {
		s.t.Fatalf("%s returns %q, want %q", query, got, want)
	}
}

func (s server) await(query, want string) {
	s.t.Helper()
	testenv.Check(s.t, s.AwaitSQL(query, want))
}

// A session is a connection of the application.
type session struct {
	conn *pgconn.PgConn
	t    *testing.T
}

func connect(t *testing.T, url string) session {
	t.Helper()
	conn, err := pgconn.Connect(t.Context(), url)
	testenv.Check(t, err)
	s := session{conn, t}
	t.Cleanup(s.close)
	return s
}

// do returns the first value of the last statement, if there is one.
func (s session) do(script string) string {
	s.t.Helper()
	all, err := s.conn.Exec(s.t.Context(), script).ReadAll()
	testenv.Check(s.t, err)
	if rows := all[len(all)-1].Rows; len(rows) > 0 {
		return string(rows[0][0])
	}
	return ""
}

func (s session) close() { _ = s.conn.Close(context.Background()) } // the server may have ended

// A client is the one under test.
type client struct {
	*postgres.Client
	t        *testing.T
	lockWait time.Duration // 0 for no limit
}

var notes = postgres.Table{Name: "notes", Columns: "(n int)", Rights: "select, insert"}

const addNote, countNotes = "insert into notes values (1)", "select count(*) from notes"

func open(t *testing.T, url string) client {
	t.Helper()
	db, err := postgres.Parse(url)
	testenv.Check(t, err)
	c := client{Client: postgres.OpenTable(db, notes, &platform.Platform{}), t: t}
	t.Cleanup(c.Close)
	return c
}

// run runs a script, and returns the first value of its last statement, if there is one.
func (c client) run(ctx context.Context, statements ...string) (value string, err error) {
	script := postgres.Script{Statements: statements, LockWait: c.lockWait, Login: child.Timeout, Silence: child.Timeout}
	all, failure := c.Run(ctx, script)
	if failure != nil {
		return "", failure
	}
	if rows := all[len(all)-1]; len(rows) > 0 {
		value = string(rows[0][0])
	}
	return value, nil
}

// do is run for a script that must succeed.
func (c client) do(statements ...string) string {
	c.t.Helper()
	value, err := c.run(c.t.Context(), statements...)
	testenv.Check(c.t, err)
	return value
}

// begin runs a script in the background.
func (c client) begin(ctx context.Context, statements ...string) <-chan error {
	result := make(chan error, 1)
	go func() { _, err := c.run(ctx, statements...); result <- err }()
	return result
}

// try runs a script that needs no table.
func (c client) try(ctx context.Context) error { return <-c.begin(ctx, "select 1") }

func (c client) mustConnect() {
	c.t.Helper()
	testenv.Check(c.t, c.try(c.t.Context()))
}

// refusal returns the error of a script, which must have all parts.
func (c client) refusal(parts ...string) error {
	c.t.Helper()
	err := c.try(c.t.Context())
	mustFail(c.t, err, parts...)
	return err
}

func (c client) mustRefuse(parts ...string) {
	c.t.Helper()
	_ = c.refusal(parts...) // it has been checked
}

// mustFail ends the test unless an error is one line with all parts and no password.
func mustFail(t *testing.T, err error, parts ...string) {
	t.Helper()
	text := fmt.Sprint(err)
	if err == nil || !child.HasAll(text, parts...) {
		t.Fatalf("the error is %q, want one with %q", text, parts)
	}
	if strings.Contains(text, pgserver.Password) || strings.Contains(text, "\n") {
		t.Fatalf("the error has the password, or several lines: %s", text)
	}
}

// mustHaveCause ends the test unless an error is a Failure with a cause.
func mustHaveCause(t *testing.T, err error, want postgres.Cause) {
	t.Helper()
	if f, is := errors.AsType[*postgres.Failure](err); !is || f.Cause != want {
		t.Fatalf("the error is %v, want one with the cause %d", err, want)
	}
}

// until repeats an attempt until it reports that its situation has occurred, which a busy machine can prevent.
func until(t *testing.T, situation string, attempt func() bool) {
	t.Helper()
	if !testenv.Await(child.Timeout, time.Millisecond, attempt) {
		t.Fatalf("it has not happened that %s", situation)
	}
}

// further starts another server with Copy or Standby.
func (s server) further(start func(pgserver.Config) (*pgserver.Server, error)) server {
	s.t.Helper()
	other, err := start(pgserver.Config{})
	testenv.Check(s.t, err)
	pgserver.Keep(s.t, other)
	return server{other, s.t}
}

// addUser adds a user without rights, and returns its URL for a schema.
func (s server) addUser(user, schema string) string {
	s.t.Helper()
	s.sql("create role " + identifier(user) + " login password '" + pgserver.Password + "'")
	// Before PostgreSQL 15, every user may create tables in public.
	s.sql("revoke create on schema public from public; grant create on schema public to app")
	return s.URLOf(user, pgserver.Password, pgserver.Database) + "?schema=" + url.PathEscape(schema)
}

func identifier(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
