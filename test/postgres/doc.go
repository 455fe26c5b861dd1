// Package postgres tests veche elect with Debian's PostgreSQL and PgBouncer, as real processes. Its tests have the
// build tag postgres, and those with namespaces need root. The tests of the client are in internal/elect/postgres.
//
// Each job takes a lock of the kernel and notes its token. So every test checks that no two terms overlap, and that
// tokens rise. No test times a change of master; make bench-postgres does. Start reading at team_test.go.
package postgres
