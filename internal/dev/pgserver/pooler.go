//go:build linux

package pgserver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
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

// Occupy keeps one connection of the pool busy until ctx ends, with transactions of some length. If the pool has no
// other, each request waits for up to that long. It returns how many have ended, and outlasts outages.
func (p *Pooler) Occupy(ctx context.Context, each time.Duration) (ended int) {
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		conn, err := pgconn.Connect(ctx, p.URL())
		if err != nil {
			continue
		}
		// A context that ends would cancel the statement, which can crash PgBouncer 1.18.
		stop := context.AfterFunc(ctx, func() { conn.Conn().Close() })
		for conn.Exec(context.Background(), fmt.Sprint("select pg_sleep(", each.Seconds(), ")")).Close() == nil {
			ended++
		}
		stop()
		conn.Conn().Close()
	}
	return ended
}
