package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"veche/internal/daemon/platform"
)

// sqlBeginScript precedes a Script. None of its statements takes a snapshot.
const sqlBeginScript = `set transaction isolation level %s; set local search_path = %s; set local lock_timeout = %d;
	set local synchronous_commit = on; set local client_min_messages = warning; set local row_security = off;
	show transaction_read_only;`

// A Table says how to create a table, and which rights its users need.
type Table struct{ Name, Columns, Rights string }

// adapt puts the name of the table into a statement.
func (t Table) adapt(sql string) string { return strings.ReplaceAll(sql, "$TABLE", t.Name) }

// Creation returns the statements that create the table, unless pg_restore may be about to.
func (t Table) Creation() []string {
	return []string{t.adapt(sqlYield), "create table " + t.Name + " " + t.Columns, t.adapt(sqlHide)}
}

// A Script is a transaction that is sent as one message of the simple protocol. The server has all of it before it
// begins, so a client that freezes holds no lock, unless the answer is large.
type Script struct {
	Statements []string
	Snapshot   bool          // all statements see one state; otherwise each sees the latest commits
	LockWait   time.Duration // for each lock
	Login      time.Duration // for a new connection
	Silence    time.Duration // for each silence of the server
}

// Rows is the result of a statement, as text. A null is empty.
type Rows [][][]byte

// A Failure is the error of a Script.
type Failure struct {
	error
	Cause Cause
}

func (f *Failure) Unwrap() error { return f.error }

// Cause is the kind of a Failure. Only after the first may the Script have taken effect, or do so later.
type Cause uint8

// The causes.
const (
	Unanswered Cause = iota
	Unreachable
	Aborted
	Rejected // the server has ended a statement for a reason that may last, such as a constraint
	NoTable
	NoPrimaryKey
	NoMD5
)

// OpenTable returns a client that runs scripts on a table. It does not use the network.
func OpenTable(db *Database, t Table, p *platform.Platform) *Client {
	return &Client{db: db, table: t, platform: p}
}

// Schema returns the name of the schema that has the tables.
func (d *Database) Schema() string { return d.schema }

// Qualified returns the name of a table with its schema, for SQL that a person is to run.
func (d *Database) Qualified(t Table) string { return quoted(d.schema) + "." + t.Name }

// Run makes one attempt at a script, and returns the rows of each statement.
func (c *Client) Run(ctx context.Context, s Script) ([]Rows, *Failure) {
	conn := c.idle.Swap(nil)
	if conn == nil {
		ctx, cancel := context.WithTimeout(context.WithValue(ctx, forScripts{}, s), s.Login)
		defer cancel()
		var err error
		if conn, err = c.connect(ctx); err != nil {
			return nil, &Failure{c.explain(err), Unreachable}
		}
	}
	all, err := c.runScript(ctx, conn, s)
	if hasCode(err, invalidStatementName) {
		delete(conn.CustomData(), directKey) // a pooler has passed the id of a process on, and now uses another
	}
	stale := hasCode(err, featureNotSupported) // a column of a prepared statement has changed its type
	broken := stale || conn.IsClosed() || isReadOnly(err) || conn.unreplicated || conn.TxStatus() != 'I'
	if broken || !c.idle.CompareAndSwap(nil, conn) {
		conn.close()
	}
	if err != nil {
		return nil, &Failure{c.explain(err), causeOf(err)}
	}
	return all, nil
}

func (c *Client) runScript(ctx context.Context, conn *connection, s Script) ([]Rows, error) {
	level := "read committed"
	if s.Snapshot {
		level = "repeatable read"
	}
	begin := fmt.Sprintf(sqlBeginScript, level, quoted(c.db.schema), s.LockWait.Milliseconds())
	ctx, stop := c.untilSilence(ctx, s.Silence)
	defer stop()
	results, err := conn.Exec(ctx, begin+strings.Join(s.Statements, ";")).ReadAll()
	var all []Rows // from the last statement of begin on
	for _, r := range results[min(len(results), strings.Count(sqlBeginScript, ";")-1):] {
		all = append(all, r.Rows)
	}
	switch begun := len(all) > 0 && len(all[0]) == 1 && len(all[0][0]) == 1; {
	case begun && string(all[0][0][0]) != "off":
		return nil, errReadOnly
	case isRejection(err) && len(all) <= len(s.Statements) && !conn.IsClosed():
		return nil, rejection{err}
	case err != nil:
		return nil, cmp.Or(context.Cause(ctx), err)
	case !begun || len(all) != 1+len(s.Statements):
		return nil, errNoPostgres
	case conn.unreplicated:
		return nil, errUnreplicated
	}
	return all[1:], nil
}

// causeOf knows only errors of the server itself. A pooler may report one after the server has committed.
func causeOf(err error) Cause {
	switch e, ok := errors.AsType[*pgconn.PgError](err); {
	case ok && e.Routine == "md5_text": // its code and its text differ between versions
		return NoMD5
	case hasCode(err, undefinedTable):
		return NoTable
	case hasCode(err, invalidColumnReference):
		return NoPrimaryKey
	case errors.Is(err, errReadOnly), isRace(err), hasCode(err, lockNotAvailable, insufficientPrivilege),
		hasCode(err, invalidStatementName, featureNotSupported):
		return Aborted
	}
	if _, is := errors.AsType[rejection](err); is {
		return Rejected
	}
	return Unanswered
}
