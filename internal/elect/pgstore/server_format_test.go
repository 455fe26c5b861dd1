//go:build postgres

package pgstore

import (
	"crypto/md5"
	"fmt"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/internal/rules/election"
)

// plainPlace returns the text whose hash release ff59c225 stores as the place.
func (s server) plainPlace() string {
	return s.sql("select (extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint") + "/" +
		s.sql("select pg_relation_filepath('veche')")
}

func hashed(place string) string { return fmt.Sprintf("%x", md5.Sum([]byte(place))) }

// mustWriteAt checks the place that a user stores and reads.
func (s server) mustWriteAt(u *user, want string) {
	s.t.Helper()
	term := u.enter("job")
	if u.do(election.Request{Kind: election.Renew}).NoLease {
		s.t.Fatal("the lease has ended")
	}
	written, err := u.PutIf(u.ctx, term.Key(), term.Token, "k", "v")
	testenv.Check(s.t, err)
	testenv.Check(s.t, u.Confirm(u.ctx))
	s.expect(fmt.Sprint("select distinct place from veche where kind = 'head' or kind = 'lease' and lease = ", u.id), want)
	if got := u.latest().place; got != want || !written {
		s.t.Fatalf("the client is at %q, want %q; its put is written: %v", got, want, written)
	}
}

// Goal: the place has the value that it has in the first release with a store. With another one, the candidates of two
// releases would take each other's writes for those of a new server.
func TestPlace_IsThatOfTheFirstRelease(t *testing.T) {
	s := newServer(t)
	u := s.leased()
	s.mustWriteAt(u, hashed(s.plainPlace()))
}

// Goal: a lease outlasts restarts into FIPS mode and out of it, and old and new clients always agree on the place.
func TestPlace_NeedsNoMD5(t *testing.T) {
	s := newServer(t)
	old := s.leased()
	canRefuse := s.sql("select current_setting('server_version_num')::int >= 140000") == "t" // earlier ones have their own
	for _, fips := range []bool{true, false} {
		testenv.Check(t, s.RestartInFIPSMode(fips))
		want := s.plainPlace()
		if _, err := s.SQL("select md5('a')"); (err != nil) != (fips && canRefuse) {
			t.Fatalf("in FIPS mode: %v; md5 returns %v", fips, err)
		} else if err == nil {
			want = hashed(want)
		}
		testenv.Check(t, s.open(func(c *Config) { c.Timeout = time.Minute }).Confirm(old.ctx)) // it makes one attempt
		s.mustWriteAt(old, want)
		s.mustWriteAt(s.leased(), want)
	}
}

// Goal: once a later release has raised the format, each kind of request fails with that cause, and changes nothing.
func TestTable_OfALaterReleaseIsRefused(t *testing.T) {
	s := newServer(t)
	u := s.leased(func(c *Config) { c.Timeout = time.Minute })
	s.sql("update veche set version = 1 where kind = 'head'")
	testenv.Check(t, u.Put(u.ctx, "k", "v"))
	s.sql("update veche set version = version + 1 where kind = 'head'")
	const all = "select veche from veche order by kind, name, lease"
	before := s.sql(all)
	_, renewal := u.Do(u.ctx, election.Request{Kind: election.Renew, Lease: u.id}, time.Hour, u.now)
	for _, err := range []error{renewal, u.Put(u.ctx, "k", "w"), u.Confirm(u.ctx)} {
		if !isRefusal(err) || !strings.Contains(err.Error(), "a later release of Veche has changed the format") {
			t.Errorf("a request returns %v", err)
		}
	}
	s.expect(all, before)
	s.sql("update veche set version = null where kind = 'head'")
	testenv.Check(t, u.Put(u.ctx, "k", "w"))
}
