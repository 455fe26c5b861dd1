//go:build postgres

package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"veche/internal/daemon/platform"
	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
	"veche/internal/rules/founding/roster"
	"veche/internal/steward/postgres"
)

// backends ends a query about the server's processes for the clients under test.
const backends = " from pg_stat_activity where application_name = 'veche'"

var isolationLevels = []string{"read committed", "repeatable read", "serializable"}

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

// further starts another server with Copy or Standby.
func (s server) further(start func(pgserver.Config) (*pgserver.Server, error)) server {
	s.t.Helper()
	other, err := start(pgserver.Config{})
	testenv.Check(s.t, err)
	pgserver.Keep(s.t, other)
	return server{other, s.t}
}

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

// do runs some statements, and returns the first value of the last one.
func (s session) do(sql string) string {
	s.t.Helper()
	results, err := s.conn.Exec(s.t.Context(), sql).ReadAll()
	testenv.Check(s.t, err)
	if rows := results[len(results)-1].Rows; len(rows) > 0 && len(rows[0]) > 0 {
		return string(rows[0][0])
	}
	return ""
}

func (s session) close() { _ = s.conn.Close(context.Background()) } // the server may have ended

// A client is the one under test.
type client struct {
	*postgres.Client
	t *testing.T
}

func open(t *testing.T, url string) client {
	t.Helper()
	return openRow(t, url, "job")
}

func openRow(t *testing.T, url, name string) client {
	t.Helper()
	db, err := postgres.Parse(url)
	testenv.Check(t, err)
	c := client{postgres.Open(db, name, &platform.Platform{}), t}
	t.Cleanup(c.Close)
	return c
}

// record returns a valid roster.
func record(serial uint64) roster.Roster {
	return roster.Roster{Epoch: 1, Serial: serial, Revision: 1000 + int64(serial), Voters: []roster.Voter{{ID: 1}}}
}

func (c client) read() *postgres.Row {
	c.t.Helper()
	row, err := c.Read(c.t.Context(), "first secret")
	testenv.Check(c.t, err)
	return row
}

func (c client) swap(read *postgres.Row, serial uint64) error {
	return c.Write(c.t.Context(), read, record(serial), "secret")
}

// write reads the row, writes a serial, and returns the row as it reads it afterwards.
func (c client) write(serial uint64) *postgres.Row {
	c.t.Helper()
	testenv.Check(c.t, c.swap(c.read(), serial))
	return c.mustHave(serial)
}

func (c client) mustHave(serial uint64) *postgres.Row {
	c.t.Helper()
	row := c.read()
	if row.Roster.Blank() || row.Roster.Serial != serial {
		c.t.Fatalf("the row is %+v, want the serial %d", row, serial)
	}
	return row
}

// refusal returns the error of a read, which must have all parts.
func (c client) refusal(parts ...string) error {
	c.t.Helper()
	_, err := c.Read(c.t.Context(), "first secret")
	mustBeUnknown(c.t, err, parts...)
	return err
}

func (c client) mustRefuse(parts ...string) {
	c.t.Helper()
	_ = c.refusal(parts...) // it has been checked
}

// mustBeUnknown ends the test unless an error is no conflict, and is one line with all parts and no password.
func mustBeUnknown(t *testing.T, err error, parts ...string) {
	t.Helper()
	text := fmt.Sprint(err)
	if err == nil || errors.Is(err, postgres.ErrConflict) || !child.HasAll(text, parts...) {
		t.Fatalf("the error is %q, want one with %q that is no conflict", text, parts)
	}
	if strings.Contains(text, pgserver.Password) || strings.Contains(text, "\n") {
		t.Fatalf("the error has the password, or several lines: %s", text)
	}
}

// begin runs a request beside the test.
func begin(request func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- request() }()
	return result
}

// until repeats an attempt until it reports that its situation has occurred, which a busy machine can prevent.
func until(t *testing.T, situation string, attempt func() bool) {
	t.Helper()
	if !testenv.Await(child.Patience, time.Millisecond, attempt) {
		t.Fatalf("it has not happened that %s", situation)
	}
}
