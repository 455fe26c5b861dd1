//go:build postgres

package pgstore

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
	"veche/internal/rules/election"
)

const (
	ageLeases = "update veche set dated = dated - 2 * ttl where kind = 'lease'"
	countKeys = "select count(*) from veche where kind = 'key'"
)

// Goal: the keys of a lease go with it, and none comes afterwards. The first view of a new process lacks them already.
// A successor can tell a planned stop from a loss.
func TestLease_TakesItsKeysAlong(t *testing.T) {
	s := newServer(t)
	lost, stopped := s.leased(), s.leased()
	lost.enter("job", "other")
	stopped.enter("job")
	stopped.do(election.Request{Kind: election.Revoke})
	s.expect(countKeys, "2")
	s.sql(ageLeases + "; update veche set dated = dated + 9e6 where kind = 'left'") // a busy machine may be slow
	next := s.open()
	if v := next.watch("job", true).first.Load(); len(v.Keys) > 0 {
		t.Errorf("the first view is %+v", v)
	}
	for u, want := range map[*user]time.Duration{lost: 0, stopped: time.Hour} {
		if ttl, err := next.LeaseTTL(next.ctx, u.id); ttl != want || err != nil {
			t.Errorf("the TTL is %v, want %v: %v", ttl, want, err)
		}
		if !u.enter("job").NoLease || !u.do(election.Request{Kind: election.Renew}).NoLease {
			t.Error("a lease that has ended is still usable")
		}
	}
	s.expect(countKeys, "0")
}

// Goal: a lease stays if a renewal or another server comes between the poll and the request that is to end it.
func TestLease_OutlastsALateExpiry(t *testing.T) {
	s := newServer(t)
	holder := s.leased()
	holder.enter("job")
	for _, event := range []func(){
		func() { holder.do(election.Request{Kind: election.Renew}) },
		func() { testenv.Check(t, s.Restart()) },
	} {
		s.sql(ageLeases)
		other := s.open()
		a, _, err := other.polls.read(nil)
		testenv.Check(t, err)
		if event(); !other.polls.endLeases(a) {
			t.Fatal("the lease was not overdue")
		}
		s.expect(countKeys, "1")
	}
}

// Goal: a new process leaves a TTL to a lease whose renewals a new server may lack. It does so only once, since a
// database that scales to zero is new at each run of cron.
func TestLease_OfAnEarlierServer(t *testing.T) {
	s := newServer(t)
	s.leased().enter("job")
	for _, keys := range []int{1, 0} {
		s.sql(ageLeases)
		testenv.Check(t, s.Restart())
		u := s.open()
		u.mustSee(u.watch("job", true), keys)
		u.Close()
	}
}

// Goal: if an operator deletes the row of a lease, its keys block no queue.
func TestLease_IsDeletedByHand(t *testing.T) {
	s := newServer(t)
	s.leased().enter("job")
	s.sql("delete from veche where kind = 'lease'")
	u := s.open()
	u.mustSee(u.watch("job", true), 0)
}

// Goal: an answer may take longer than the longest silence. A client that stops taking one blocks nobody for long.
func TestRequest_HasALargeAnswer(t *testing.T) {
	s := newServer(t)
	u := s.leased(func(c *Config) { c.TTL = time.Second })
	s.sql(`insert into veche (kind, name, rest, value)
		select 'value', n::text::bytea, '', repeat('v', 1000000)::bytea from generate_series(1, 30) n`)
	u.link.Rate.Store(500_000)
	if value, _, err := u.Get(u.ctx, "1"); len(value) != 1e6 {
		t.Fatalf("got %d bytes: %v", len(value), err)
	}
	frozen := s.open(func(c *Config) { c.Timeout = time.Hour })
	frozen.link.Rate.Store(500_000)
	go func() { _, _ = frozen.List(frozen.ctx, Range{}, 0, false) }()
	testenv.Check(t, s.AwaitSQL("select count(*) from pg_stat_activity where wait_event = 'ClientWrite'", "1"))
	frozen.link.Cut(true)
	s.sql("set lock_timeout = '1min'; vacuum full veche")
}

// Goal: a request that runs out of time is not cancelled, so nobody sees a commit that the standby lacks.
func TestRequest_IsNeverCancelled(t *testing.T) {
	s := newServer(t)
	u := s.leased(func(c *Config) { c.TTL = time.Second })
	s.sql("alter system set synchronous_standby_names = absent")
	testenv.Check(t, s.Restart())
	for err := error(nil); err == nil || !strings.Contains(err.Error(), "holds a lock"); err = u.Put(u.ctx, "k", "v") {
		testenv.Check(t, u.ctx.Err())
	}
	s.expect("select count(*) from veche where kind = 'value'", "0")
}

// Goal: a date that jumps ahead ends no lease, and one that goes back keeps none for ever and lowers no token.
func TestDate_IsWrong(t *testing.T) {
	s := newServer(t)
	holder, other := s.leased(), s.leased()
	first, w := holder.enter("job"), other.watch("job", true)
	testenv.Check(t, s.ShiftDate(24*time.Hour))
	other.mustSee(w, 1)
	testenv.Check(t, s.ShiftDate(-24*time.Hour))
	other.mustSee(w, 1)
	s.expect("select count(*) from veche where kind = 'lease' and dated <= "+date, "2")
	if second := s.leased().enter("job"); second.Token <= first.Token {
		t.Errorf("the token has gone from %d to %d", first.Token, second.Token)
	}
}

// Goal: tokens rise after the table is lost: by the date, and by what a client has seen if the date is wrong too.
func TestTokens_RiseAfterALoss(t *testing.T) {
	s := newServer(t)
	first := s.leased().enter("job")
	s.sql("truncate veche")
	u := s.leased()
	second := u.enter("job")
	s.sql("truncate veche")
	testenv.Check(t, s.ShiftDate(-time.Hour))
	third := s.leased(func(c *Config) { c.Known = u.Known() }).enter("job")
	if first.Token >= second.Token || second.Token >= third.Token {
		t.Errorf("the tokens are %d, %d and %d", first.Token, second.Token, third.Token)
	}
}

// Goal: a put that arrives after its term has no effect, also if a restore has brought the term's key back.
func TestPut_ArrivesLate(t *testing.T) {
	s := newServer(t)
	u := s.leased()
	for _, restored := range []bool{false, true} {
		term, trap := u.enter("job"), u.link.Catch("select 'value'")
		testenv.Check(t, s.Archive())
		if _, err := u.PutIf(u.ctx, term.Key(), term.Token, "k", "v"); err == nil {
			t.Fatal("a put with an unknown outcome was repeated")
		}
		if u.remove(term); restored {
			testenv.Check(t, s.Restore())
			s.expect(countKeys, "1")
		}
		u.link.Deliver(trap)
		if written, err := u.PutIf(u.ctx, term.Key(), term.Token, "k", "v"); written || err != nil {
			t.Errorf("a further put returns %v, %v", written, err)
		}
		s.expect("select count(*) from veche where kind = 'value'", "0")
	}
}

// Goal: a repeated entry gives one key, and a late removal does not hit the next one.
func TestKey_RequestsAreRepeated(t *testing.T) {
	s := newServer(t)
	u := s.leased()
	trap := u.link.Catch("select 'key'")
	first := u.enter("job")
	if !u.link.Deliver(trap) || !first.Repeated || u.enter("job").Token != first.Token {
		t.Fatalf("the entry %+v was not repeated, or has changed", first)
	}
	trap = u.link.Catch("delete from veche where kind = 'key'")
	u.remove(first)
	second := u.enter("job")
	u.await(trap.Sprung)
	u.link.Deliver(trap)
	s.expect("select token from veche where kind = 'key'", fmt.Sprint(second.Token))
}

// Goal: a request sets its own isolation and durability, and keeps any bytes, whatever the server's defaults are.
func TestRequest_IgnoresTheDefaults(t *testing.T) {
	s := newServer(t, "default_transaction_isolation=serializable", "synchronous_commit=off", "bytea_output=escape",
		"standard_conforming_strings=off", "search_path=nowhere")
	u := s.leased()
	s.sql(`alter table public.veche add settings text
		default concat(current_setting('transaction_isolation'), ' ', current_setting('synchronous_commit'))`)
	odd := "'; $1 \\' \x00\xff/é,priority=1"
	term := u.enter(odd)
	s.expect("select settings from public.veche where kind = 'key'", "read committed on")
	if got := u.watch(odd, true).first.Load().Keys; len(got) != 1 || got[0].Key != term.Key() || got[0].Value != odd {
		t.Errorf("the queue is %+v", got)
	}
	long := strings.Repeat(odd, 2500)
	values := map[string]string{odd: "", long + "a": odd, long + "b": strings.Repeat("v", ValueMax)}
	for key, value := range values {
		w := u.watch(key, false)
		_, err := u.PutIf(u.ctx, term.Key(), term.Token, key, value)
		testenv.Check(t, err)
		u.mustSee(w, 1)
	}
	for key, want := range values {
		if got, exists, err := u.Get(u.ctx, key); got != want || !exists {
			t.Errorf("%.30q has %.30q: %v", key, got, err)
		}
	}
	if l, err := u.List(u.ctx, Range{From: long}, 1, true); err != nil || l.Count != 2 || l.Entries[0].Key != long+"a" {
		t.Errorf("the list has %d keys, or begins with another: %v", l.Count, err)
	}
	if err := u.Put(u.ctx, "k", values[long+"b"]+"v"); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("a larger value gets %v", err)
	}
}

// Goal: an answer does not count if the server behind an open connection has become read-only, as behind a pooler.
func TestRequest_NeedsThePrimary(t *testing.T) {
	s := newServer(t)
	u := s.leased(func(c *Config) { c.Timeout = time.Minute })
	s.sql("alter system set default_transaction_read_only = on; select pg_reload_conf()")
	testenv.Check(t, s.AwaitSQL("show transaction_read_only", "on"))
	if err := u.Confirm(u.ctx); err == nil || !strings.Contains(err.Error(), "replica") {
		t.Errorf("a read returns %v", err)
	}
}

// Goal: a key that a synchronous standby lacks is in no view of its steward.
func TestKey_WaitsForTheStandby(t *testing.T) {
	s := newServer(t)
	u := s.leased()
	w := u.watch("job", true)
	s.sql("alter system set synchronous_standby_names = absent; select pg_reload_conf()")
	testenv.Check(t, s.Restart())
	testenv.Check(t, u.Confirm(u.ctx))
	var entry sync.WaitGroup
	entry.Go(func() { u.enter("job") })
	for range 6 { // polls come between the attempts
		testenv.Check(t, s.AwaitSQL("select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'", "t"))
		signal(u.polls.wake)
	}
	if s.expect(countKeys, "1"); len(w.latest.Load().Keys) > 0 {
		t.Error("the view has the key")
	}
	s.sql("alter system reset synchronous_standby_names; select pg_reload_conf()")
	entry.Wait()
	u.mustSee(w, 1)
}

// Goal: a poll reads only the queues that have changed, and all of them if it has missed which.
func TestPoll_ReadsWhatHasChanged(t *testing.T) {
	s := newServer(t)
	u, other := s.leased(), s.leased()
	quiet, busy := u.watch("quiet", true), u.watch("busy", true)
	tidy := func() { s.sql("update veche set dated = 1 where kind = 'change';" + sqlTidy) }
	for range 3 {
		key := other.enter("busy")
		u.mustSee(busy, 1)
		other.remove(key)
		u.mustSee(busy, 0)
		tidy()
	}
	if n := quiet.reads.Load(); n != 1 {
		t.Errorf("the quiet queue was read %d times", n)
	}
	u.link.Cut(true)
	other.enter("quiet")
	tidy()
	s.expect("select count(*) from veche where kind = 'change'", "1")
	u.link.Cut(false)
	u.mustSee(quiet, 1)
}

// Goal: while the table has no primary key, nothing is written and no answer counts. The advice mends that.
func TestTable_LacksItsPrimaryKey(t *testing.T) {
	s := newServer(t)
	u := s.leased(func(c *Config) { c.Timeout = time.Minute })
	s.sql("alter table veche drop constraint veche_pkey; truncate veche")
	_, _, err := u.Get(u.ctx, "k")
	if err == nil || u.Put(u.ctx, "k", "v") == nil {
		t.Fatal("a read or a write has succeeded")
	}
	s.expect("select count(*) from veche", "0")
	_, advice, _ := strings.Cut(err.Error(), "run: ")
	s.sql(advice)
	testenv.Check(t, u.Put(u.ctx, "k", "v"))
}

// Goal: a process that starts during a restore leaves the creation of the table to that.
func TestTable_IsLeftToARestore(t *testing.T) {
	s := newServer(t)
	u := s.open()
	restore, err := pgconn.Connect(u.ctx, s.URL()+"?application_name=pg_restore")
	testenv.Check(t, err)
	if err := u.Put(u.ctx, "k", "v"); err == nil || !strings.Contains(err.Error(), "until pg_restore has ended") {
		t.Errorf("a put returns %v", err)
	}
	testenv.Check(t, errors.Join(restore.Close(u.ctx), u.Confirm(u.ctx)))
}

// Goal: a client gives up its lease if a commit is lost, even after another has written, and not after a restart.
func TestLoss_EndsTheLease(t *testing.T) {
	s := newServer(t)
	for _, c := range []struct {
		event func() error
		lost  bool
	}{
		{func() error { return errors.Join(s.Kill(), s.Start()) }, false},
		{func() error { s.sql("vacuum full veche"); return nil }, false},
		{func() error { return s.Restore() }, true},
		{func() error { s.sql("delete from veche"); return nil }, true},
	} {
		u := s.leased()
		key, cluster, id := u.enter("job"), u.Cluster(), u.Known().Cluster
		testenv.Check(t, s.Archive())
		u.remove(key)
		testenv.Check(t, c.event())
		other := s.leased()
		if gone := u.do(election.Request{Kind: election.Renew}).NoLease; gone != c.lost || gone != (u.Cluster() != cluster) {
			t.Errorf("the lease is gone: %v, want %v; the cluster is %x", gone, c.lost, u.Cluster())
		}
		if u.Known().Cluster != id || other.Known().Cluster != id {
			t.Error("the clients tell their applications different ids")
		}
	}
}

// Goal: a user without rights is told the SQL that mends that, and no password. Until then it is not ready.
func TestRights_AreMendedByTheAdvice(t *testing.T) {
	s := newServer(t)
	s.sql("alter database app owner to postgres; revoke create on schema public from public")
	for _, fault := range []string{
		"", "revoke delete on veche from app", "revoke execute on function md5(text) from public",
	} {
		s.sql(fault)
		u := s.open()
		var work sync.WaitGroup
		work.Go(func() { u.do(election.Request{Kind: election.Revoke}) })
		u.log.Await("the user may not use the table")
		_, advice, _ := strings.Cut(u.Barred(u.ctx, 0), "run: ")
		s.sql(advice)
		if work.Wait(); u.Trouble() != "" || strings.Contains(u.log.String(), pgserver.Password) {
			t.Errorf("the trouble is %q, and the log is:\n%s", u.Trouble(), u.log)
		}
	}
}
