package postgres

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// The values of SQLSTATE.
const (
	queryCanceled          = "57014"
	deadlockDetected       = "40P01"
	uniqueViolation        = "23505"
	featureNotSupported    = "0A000"
	protocolViolation      = "08P01"
	invalidText            = "22P02"
	readOnlyTransaction    = "25006"
	invalidStatementName   = "26000"
	invalidAuthorization   = "28000"
	invalidPassword        = "28P01"
	invalidCatalogName     = "3D000"
	invalidSchemaName      = "3F000"
	serializationFailure   = "40001"
	insufficientPrivilege  = "42501"
	undefinedColumn        = "42703"
	undefinedObject        = "42704"
	duplicateObject        = "42710"
	undefinedTable         = "42P01"
	duplicateTable         = "42P07"
	invalidColumnReference = "42P10"
	tooManyConnections     = "53300"
	lockNotAvailable       = "55P03"
)

var (
	errNoPostgres   = errors.New("the server does not answer as PostgreSQL does")
	errReadOnly     = errors.New("the server is a replica or is read-only; the URL must lead to the primary")
	errUnreplicated = errors.New("the synchronous standby has not confirmed a commit")
)

// NewerFormat begins a text that a Script casts to a number, in order to fail on the table of a later release.
const NewerFormat = "newer format "

// A Refusal is an error that lasts until an operator acts.
type Refusal struct{ error }

func hasCode(err error, codes ...string) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if ok && e.Code == protocolViolation {
		for text, code := range poolerCodes {
			if strings.Contains(e.Message, text) {
				return slices.Contains(codes, code)
			}
		}
	}
	return ok && slices.Contains(codes, e.Code)
}

// poolerCodes has the codes that PostgreSQL would send. PgBouncer has one code for all, and translates no text.
var poolerCodes = map[string]string{
	"authentication failed": invalidPassword, "no such user": invalidAuthorization,
	"no such database": invalidCatalogName, "no more connections": tooManyConnections,
}

// isRace reports whether another candidate has just done the same.
func isRace(err error) bool {
	return hasCode(err, uniqueViolation, duplicateObject, duplicateTable, serializationFailure)
}

// A rejection has ended a script before its last statement, and so before its commit.
type rejection struct{ error }

func (r rejection) Unwrap() error { return r.error }

// isRejection reports whether an error is about a statement or its data. A pooler invents none of those.
func isRejection(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (slices.Contains(rejectionClasses, e.Code[:min(2, len(e.Code))]) ||
		hasCode(err, queryCanceled, deadlockDetected))
}

// rejectionClasses begin the codes for cardinality, data, constraints, limits and the exceptions of triggers.
var rejectionClasses = []string{"21", "22", "23", "54", "P0"}

func isReadOnly(err error) bool {
	return errors.Is(err, errReadOnly) || hasCode(err, readOnlyTransaction)
}

// functions are those that each request needs, and that an administrator may have revoked.
var functions = []string{"md5(text)", "pg_postmaster_start_time()", "pg_relation_filepath(regclass)"}

// explain returns an error of one line that names the database and the cause.
func (c *Client) explain(err error) error {
	_, connecting := errors.AsType[connectError](err)
	lines := strings.Split(err.Error(), "\n") // one for each attempt; one without TLS may have followed
	last := len(lines) - 1
	lines = append(slices.DeleteFunc(lines[:last:last], func(line string) bool {
		return strings.HasSuffix(line, "server refused TLS connection")
	}), lines[last])
	text := strings.Join(slices.Compact(lines), "; ")
	table := c.table
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	_, misnamed := errors.AsType[x509.HostnameError](err)
	function := slices.IndexFunc(functions, func(f string) bool {
		name, _, _ := strings.Cut(f, "(")
		return strings.Contains(text, " "+name)
	})
	as := func(cause string) error { return fmt.Errorf("%s: %s: %s", c.db, cause, text) }
	switch {
	case misnamed && c.db.sslVerifies:
		return fmt.Errorf("%w. With this kind of URL, ssl=true verifies the server's name. Connect by a name that its "+
			"certificate has, or add sslmode=verify-ca to verify only the authority in sslrootcert, or sslmode=require to "+
			"accept any certificate", as("the server is not trusted"))
	case unverified && c.db.sslVerifies:
		return fmt.Errorf("%w. With this kind of URL, ssl=true verifies the server's certificate. Name the file of its "+
			"authority in sslrootcert, or add sslmode=require to accept any certificate", as("the server is not trusted"))
	case hasCode(err, invalidPassword, invalidAuthorization):
		return Refusal{as("the server refuses the user or the password")}
	case hasCode(err, invalidCatalogName):
		return Refusal{as("the database does not exist")}
	case hasCode(err, insufficientPrivilege) && function >= 0:
		return Refusal{fmt.Errorf("%w. In that database, have an administrator run: "+
			"grant execute on function %s to %s;", as("the user may not use the table"), functions[function], quoted(c.db.user))}
	case hasCode(err, insufficientPrivilege, invalidSchemaName) && !connecting:
		sql, how := c.grants(table, err), ""
		if strings.Contains(sql, `"`) {
			how = " (a log may add a backslash before each quote)"
		}
		return Refusal{fmt.Errorf("%w. In that database%s, have an administrator run: %s",
			as("the user may not use the table"), how, sql)}
	case hasCode(err, invalidText) && strings.Contains(text, NewerFormat):
		return Refusal{fmt.Errorf("%s: a later release of Veche has changed the format of the table %s; "+
			"upgrade this program", c.db, table.Name)}
	case hasCode(err, undefinedColumn):
		return Refusal{as("the table " + table.Name + " must have the columns " + table.Columns)}
	case hasCode(err, tooManyConnections):
		return as("the server is full")
	case hasCode(err, lockNotAvailable):
		return as("another client holds a lock on the table " + table.Name + " or on its row")
	case errors.Is(err, context.DeadlineExceeded):
		return as("no answer in time")
	}
	return fmt.Errorf("%s: %s", c.db, text)
}

// grants returns the SQL that mends a lack of rights. It leaves no setting behind, which a pooler would pass on.
func (c *Client) grants(t Table, err error) (sql string) {
	schema, user := quoted(c.db.schema), quoted(c.db.user)
	if hasCode(err, invalidSchemaName) {
		sql = "create schema if not exists " + schema + "; "
	}
	return sql + fmt.Sprintf("begin; set local search_path = %[1]s; create table if not exists %[5]s %[3]s; "+
		"grant usage on schema %[1]s to %[2]s; grant %[6]s on %[5]s to %[2]s; %[4]s; commit;",
		schema, user, t.Columns, strings.Join(strings.Fields(t.adapt(sqlHide)), " "), t.Name, t.Rights)
}

// quoted returns an identifier of SQL. The log escapes quotes, so the usual names go without, to be copied from there.
func quoted(name string) string {
	plain := strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") == "" && name >= "_"
	if plain && !slices.Contains(keywords, name) {
		return name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// keywords are those that pg_get_keywords calls reserved.
var keywords = strings.Fields(`all analyse analyze and any array as asc asymmetric authorization binary both case
	cast check collate collation column concurrently constraint create cross current_catalog current_date
	current_role current_schema current_time current_timestamp current_user default deferrable desc distinct do else
	end except false fetch for foreign freeze from full grant group having ilike in initially inner intersect into
	is isnull join lateral leading left like limit localtime localtimestamp natural not notnull null offset on only
	or order outer overlaps placing primary references returning right select session_user similar some symmetric
	table tablesample then to trailing true union unique user using variadic verbose when where window with
	system_user`)
