//go:build linux

package pgserver

import (
	"errors"
	"fmt"
	"strconv"
	"syscall"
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

// FreezeNotifications stops a process of the server within a commit with NOTIFY. It then holds a lock that all other
// such commits need. The server cannot stop until thaw is called.
func (s *Server) FreezeNotifications() (thaw func() error, err error) {
	const waiting = "from pg_stat_activity where wait_event = 'SyncRep' and query like '%notify frozen%'"
	standbys, err := s.SQL("show synchronous_standby_names")
	await := func(names string) error {
		_, err := s.SQL("alter system set synchronous_standby_names = '" + names + "'; select pg_reload_conf()")
		return errors.Join(err, s.AwaitSQL("show synchronous_standby_names", names))
	}
	if err = errors.Join(err, await("absent")); err != nil {
		return nil, err
	}
	committed := make(chan error, 1)
	go func() { // a commit waits only once the checkpointer has read the setting too
		_, err := s.SQL(`checkpoint; begin; select pg_logical_emit_message(true, '', '') \; notify frozen \; commit`)
		committed <- err
	}()
	if err := s.AwaitSQL("select count(*) "+waiting, "1"); err != nil {
		return nil, err
	}
	text, _ := s.SQL("select pid " + waiting) // a failure leaves no number
	pid, err := strconv.Atoi(text)
	if err != nil {
		return nil, err
	}
	thaw = func() error { return errors.Join(syscall.Kill(pid, syscall.SIGCONT), <-committed) }
	return thaw, errors.Join(syscall.Kill(pid, syscall.SIGSTOP), await(standbys))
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
