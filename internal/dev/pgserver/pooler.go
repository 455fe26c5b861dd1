//go:build linux

package pgserver

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
)

// A Pooler is PgBouncer in transaction mode. It knows User and Database.
type Pooler struct {
	process
}

// Pooler starts a pooler for the server. The settings are lines of pgbouncer.ini. The caller must close it.
func (s *Server) Pooler(c Config) (*Pooler, error) {
	process, err := newProcess(c.Addr, c.Netns)
	if err != nil {
		return nil, err
	}
	p := &Pooler{process}
	settings := slices.Concat([]string{
		"[databases]", fmt.Sprintf("%s = host=%s port=%s", Database, s.Dir, s.Port),
		"[pgbouncer]", "listen_addr=" + p.Host, "listen_port=" + p.Port, "unix_socket_dir=", "pool_mode=transaction",
		"auth_type=scram-sha-256", "auth_file=users",
	}, c.Settings)
	err = errors.Join(p.WriteFile("pgbouncer.ini", strings.Join(settings, "\n")+"\n"),
		p.WriteFile("users", fmt.Sprintf("%q %q\n", User, Password)))
	if err == nil {
		err = p.Start()
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// Start starts the pooler again.
func (p *Pooler) Start() error {
	return p.start(command(p.Dir, "pgbouncer", "pgbouncer.ini"), "process up")
}

// Kill ends the pooler at once.
func (p *Pooler) Kill() error { return p.end(syscall.SIGKILL) }
