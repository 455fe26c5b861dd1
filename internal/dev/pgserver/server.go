//go:build linux

package pgserver

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"veche/internal/dev/testenv"
)

// Every server has these. User owns Database and has no further rights.
const (
	Superuser = "postgres"
	User      = "app"
	Password  = "Xq7-not-for-logs"
	Database  = "app"
)

// access lets in Superuser at the socket, and all others with their passwords.
const access = `local all postgres trust
local replication postgres trust
local all all scram-sha-256
host all all all scram-sha-256
`

// Config says where and how a server runs. The zero value is a free port of loopback.
type Config struct {
	Addr     string   // the host and port on which it listens, besides its socket
	Netns    string   // the path of the network namespace that has Addr, such as /proc/PID/ns/net
	Settings []string // lines of postgresql.conf, such as "fsync=on"; the default is off
}

// A Server is a PostgreSQL server. Only one goroutine at a time may start or end it.
type Server struct {
	process
	env []string // further variables
}

// New starts a server. The caller must close it.
func New(c Config) (*Server, error) { return newServer(c, unpack) }

// For starts a server for a test, with further settings.
func For(t testing.TB, settings ...string) *Server {
	t.Helper()
	s, err := New(Config{Settings: settings})
	testenv.Check(t, err)
	Keep(t, s)
	return s
}

// Keep closes a server or a pooler at the end of a test, and prints its log if the test has failed.
func Keep(t testing.TB, p interface {
	Log() string
	Close()
}) {
	t.Cleanup(func() {
		if log := p.Log(); t.Failed() {
			t.Logf("the end of a server's log:\n%s", log[max(0, len(log)-8000):])
		}
		p.Close()
	})
}

// Isolate hides the caller's PG* variables and file of passwords from this process and its children.
// TestMain calls it.
func Isolate() {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "PG") {
			testenv.Must(os.Unsetenv(name))
		}
	}
	testenv.Must(os.Setenv("PGPASSFILE", os.DevNull))
}

// newServer starts a server whose data directory is made by fill.
func newServer(c Config, fill func(*Server) error) (*Server, error) {
	p, err := newProcess(c.Addr, c.Netns)
	if err != nil {
		return nil, err
	}
	s := &Server{process: p}
	settings := slices.Concat([]string{
		"listen_addresses='" + s.Host + "'", "port=" + s.Port, "unix_socket_directories='" + s.Dir + "'", "fsync=off",
		"shared_buffers=8MB", "dynamic_shared_memory_type=mmap", keepLog(), "log_checkpoints=off",
		"wal_retrieve_retry_interval=100ms", "password_encryption=scram-sha-256",
	}, c.Settings)
	if err = fill(s); err == nil {
		err = errors.Join(s.WriteFile("data/postgresql.conf", strings.Join(settings, "\n")+"\n"),
			s.WriteFile("data/pg_hba.conf", access))
	}
	if err == nil {
		err = s.Start()
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// keepLog returns the setting that keeps 64 MiB of log for a standby.
var keepLog = sync.OnceValue(func() string {
	if version, _ := output(command("/", "postgres", "-V")); strings.Contains(version, ") 12.") { // Start reports errors
		return "wal_keep_segments=64"
	}
	return "wal_keep_size=64MB"
})

// Start starts the server again, and waits until it accepts connections.
func (s *Server) Start() error {
	cmd := command(s.Dir, "postgres", "-D", "data")
	cmd.Env = append(cmd.Env, s.env...)
	return s.start(cmd, "database system is ready to accept")
}

// Stop shuts the server down as Debian's service does: it ends the sessions and writes a checkpoint.
func (s *Server) Stop() error { return s.end(syscall.SIGINT) }

// Kill ends the server as a crash does. What it has only in memory is lost, and the next start recovers from the log.
func (s *Server) Kill() error { return s.end(syscall.SIGQUIT) }

// Restart stops and starts the server.
func (s *Server) Restart() error {
	if err := s.Stop(); err != nil {
		return err
	}
	return s.Start()
}

// SQL runs a script in Database as Superuser, up to its first error. It returns a line for each row, with | between
// the columns.
func (s *Server) SQL(script string) (string, error) { return s.SQLIn(Database, script) }

// SQLIn is SQL in another database.
func (s *Server) SQLIn(database, script string) (string, error) {
	psql := s.client("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", database)
	psql.Stdin = strings.NewReader(script)
	return output(psql)
}

// Dump returns a script for SQL that replaces the tables of Database with those that it has now.
func (s *Server) Dump() (string, error) {
	return output(s.client("pg_dump", "--clean", "--if-exists", Database))
}

// client returns a command of PostgreSQL that connects as Superuser.
func (s *Server) client(program string, args ...string) *exec.Cmd {
	return command(s.Dir, program, append([]string{"-h", s.Dir, "-p", s.Port, "-U", Superuser}, args...)...)
}
