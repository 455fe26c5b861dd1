// Package pgserver runs Debian's PostgreSQL and PgBouncer for a test or a benchmark, on Linux.
//
// Each server has a temporary directory and ends with this process. If this process is root's, the server runs as an
// unprivileged user. The package never touches a server that the machine runs. Its functions return errors, so that
// a benchmark can use them; tests begin with For. Start reading at server.go.
package pgserver
