package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// The values of SQLSTATE.
const (
	uniqueViolation       = "23505"
	readOnlyTransaction   = "25006"
	invalidAuthorization  = "28000"
	invalidPassword       = "28P01"
	invalidCatalogName    = "3D000"
	invalidSchemaName     = "3F000"
	serializationFailure  = "40001"
	insufficientPrivilege = "42501"
	undefinedColumn       = "42703"
	duplicateObject       = "42710"
	undefinedTable        = "42P01"
	duplicateTable        = "42P07"
	tooManyConnections    = "53300"
	lockNotAvailable      = "55P03"
)

var (
	errStale        = errors.New("the connection has ended")
	errNoPostgres   = errors.New("the server does not answer as PostgreSQL does")
	errReadOnly     = errors.New("the server is a replica or is read-only; the URL must lead to the primary")
	errUnreplicated = errors.New("the synchronous standby has not confirmed a commit")
)

// A Refusal is an error that lasts until an operator acts.
type Refusal struct{ error }

func hasCode(err error, codes ...string) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.Contains(codes, e.Code)
}

// isRace reports whether another candidate has just done the same.
func isRace(err error) bool {
	return hasCode(err, uniqueViolation, duplicateObject, duplicateTable, serializationFailure)
}

func isReadOnly(err error) bool {
	return errors.Is(err, errReadOnly) || hasCode(err, readOnlyTransaction)
}

// explain returns an error of one line that names the database and the cause.
func (c *Client) explain(err error) error {
	connect, connecting := errors.AsType[*pgconn.ConnectError](err)
	if connecting {
		err = connect.Unwrap()
	}
	lines := strings.Split(err.Error(), "\n") // one for each attempt; one without TLS may have followed
	last := len(lines) - 1
	lines = append(slices.DeleteFunc(lines[:last:last], func(line string) bool {
		return strings.HasSuffix(line, "server refused TLS connection")
	}), lines[last])
	text := strings.Join(slices.Compact(lines), "; ")
	as := func(cause string) error { return fmt.Errorf("%s: %s: %s", c.db, cause, text) }
	switch {
	case hasCode(err, invalidPassword, invalidAuthorization):
		return Refusal{as("the server refuses the user or the password")}
	case hasCode(err, invalidCatalogName):
		return Refusal{as("the database does not exist")}
	case hasCode(err, insufficientPrivilege, invalidSchemaName) && !connecting:
		return Refusal{fmt.Errorf("%w. Have an administrator run: %s", as("the user may not use the table"), c.grants(err))}
	case hasCode(err, undefinedColumn):
		return Refusal{as("the table veche_witness must have the columns " + sqlColumns)}
	case hasCode(err, tooManyConnections):
		return as("the server is full")
	case hasCode(err, lockNotAvailable):
		return as("another client holds a lock on the table veche_witness or on its row")
	case errors.Is(err, context.DeadlineExceeded) && c.doubted.Load() != nil && !connecting:
		return as("no answer in time, perhaps since a synchronous standby is down")
	case errors.Is(err, context.DeadlineExceeded):
		return as("no answer in time")
	}
	return fmt.Errorf("%s: %s", c.db, text)
}

// grants returns the SQL that mends a lack of rights.
func (c *Client) grants(err error) (sql string) {
	schema, user := quoted(c.db.schema), quoted(c.db.user)
	if hasCode(err, invalidSchemaName) {
		sql = "create schema if not exists " + schema + "; "
	}
	return sql + fmt.Sprintf("create table if not exists %[1]s.veche_witness %[3]s; grant usage on schema %[1]s to %[2]s; "+
		"grant select, insert, update on %[1]s.veche_witness to %[2]s;", schema, user, sqlColumns)
}

// quoted returns an identifier of SQL. The log escapes quotes, so the usual names go without, to be copied from there.
func quoted(name string) string {
	plain := strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") == "" && name >= "_"
	if plain && !slices.Contains(keywords, name) {
		return name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// keywords are the reserved words that are likely names.
var keywords = []string{"user", "default", "group", "order", "all", "primary", "table", "current_user", "session_user"}
