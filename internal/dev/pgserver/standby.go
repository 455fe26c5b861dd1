//go:build linux

package pgserver

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// Standby starts a synchronous standby, for which commits wait from then on. The caller must close it.
func (s *Server) Standby(c Config) (*Server, error) {
	c.Settings = append(slices.Clip(c.Settings), "cluster_name=standby")
	standby, err := newServer(c, s.backup("--write-recovery-conf"))
	if err != nil {
		return nil, err
	}
	if _, err = s.SQL("ALTER SYSTEM SET synchronous_standby_names = standby; SELECT pg_reload_conf()"); err == nil {
		err = s.AwaitSQL("SELECT sync_state FROM pg_stat_replication", "sync")
	}
	if err != nil {
		standby.Close()
		return nil, err
	}
	return standby, nil
}

// Promote makes a standby take writes, and waits until it does.
func (s *Server) Promote() error {
	if _, err := s.SQL("SELECT pg_promote(wait => false)"); err != nil {
		return err
	}
	return s.AwaitSQL("SELECT pg_is_in_recovery()", "f")
}

// AwaitSQL repeats a query until SQL returns want. Each attempt starts two processes, so the pauses grow.
func (s *Server) AwaitSQL(query, want string) (err error) {
	var got string
	began := time.Now()
	await(func() bool {
		time.Sleep(min(time.Since(began)/4, time.Second/2))
		got, err = s.SQL(query)
		return got == want || err != nil
	})
	if err == nil && got != want {
		return fmt.Errorf("%s still returns %q, want %q", query, got, want)
	}
	return err
}

// backup returns a function that fills the data directory of another server from this one.
func (s *Server) backup(flags ...string) func(*Server) error {
	return func(to *Server) error {
		flags = append(flags, "--no-sync", "--no-manifest", "--checkpoint=fast", "-D", filepath.Join(to.Dir, "data"))
		_, err := output(s.client("pg_basebackup", flags...))
		return err
	}
}
