//go:build linux

package pgserver

import (
	"errors"
	"fmt"
	"time"
)

// ShiftDate makes clock_timestamp() in Database differ from the true date, which true_timestamp() then returns.
// Standbys inherit that, and dumps do not.
func (s *Server) ShiftDate(by time.Duration) error {
	_, err := s.SQL(fmt.Sprintf(`begin;
		do $$ begin if to_regproc('true_timestamp') is null then
			alter function clock_timestamp rename to true_timestamp; end if; end $$;
		create or replace function pg_catalog.clock_timestamp() returns timestamptz language sql
			as $$ select true_timestamp() + interval '%d milliseconds' $$;
		commit`, by.Milliseconds()))
	return err
}

// onlyFIPS makes OpenSSL 3 refuse every hash, since it has no provider for FIPS. Random numbers still work.
const onlyFIPS = `openssl_conf = main
[main]
alg_section = algorithms
random = random
[algorithms]
default_properties = fips=yes
[random]
properties = -fips
`

// RestartInFIPSMode restarts the server with or without that mode, in which PostgreSQL 14 and later refuse MD5.
// From then on it asks for no password, since a check of one needs a hash too.
func (s *Server) RestartInFIPSMode(on bool) error {
	if s.env = nil; on {
		s.env = []string{"OPENSSL_CONF=" + s.Dir + "/openssl.cnf"}
	}
	return errors.Join(s.WriteFile("openssl.cnf", onlyFIPS),
		s.WriteFile("data/pg_hba.conf", "local all all trust\nhost all all all trust\n"), s.Restart())
}

// Archive writes a dump of Database for Restore.
func (s *Server) Archive() error {
	_, err := output(s.client("pg_dump", "--format=custom", "--no-sync", "--file=archive", Database))
	return err
}

// Restore runs pg_restore --clean with the latest archive, and with further flags.
func (s *Server) Restore(flags ...string) error {
	_, err := output(s.client("pg_restore", append(flags, "--clean", "--dbname="+Database, "archive")...))
	return err
}

// Lag stops a standby, and lets this server go on without it. After its next start, it lacks all later commits.
func (s *Server) Lag(standby *Server) error {
	if _, err := s.SQL("ALTER SYSTEM RESET synchronous_standby_names; SELECT pg_reload_conf()"); err != nil {
		return err
	}
	return standby.Stop()
}
