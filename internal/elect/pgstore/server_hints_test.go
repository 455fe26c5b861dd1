//go:build postgres

package pgstore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
	"veche/internal/elect/backend"
	"veche/internal/rules/election"
)

// queue watches a queue as the rules do, and returns a function that waits until a key is the oldest.
func (u *user) queue(name string) (await func(election.Answer)) {
	var latest atomic.Pointer[backend.View]
	seen := make(chan struct{}, 1)
	u.polls.start(&watch{subject: backend.Subject{Name: name, Queue: true}, ofRules: true, seen: func(v backend.View) {
		if before := latest.Swap(&v); before != nil && before.Revision > v.Revision {
			u.t.Errorf("the view %+v follows %+v", v, before)
		}
		signal(seen)
	}})
	u.CatchUp(u.ctx)
	return func(a election.Answer) {
		for v := latest.Load(); v == nil || len(v.Keys) == 0 || v.Keys[0].Token != a.Token; v = latest.Load() {
			u.await(seen)
		}
	}
}

// Goal: the answer to an entry is the view of a free queue, and nobody is told of its removal. On a busy machine, many
// entries come too late to replace the read.
func TestEntry_ShowsAFreeQueue(t *testing.T) {
	const turns = 50
	u := newServer(t).leased()
	await := u.queue("lock")
	var reads, hints atomic.Int64
	u.link.Tap(func(query string) {
		reads.Add(int64(strings.Count(query, "set local tcp_user_timeout"))) // sqlBulky
		hints.Add(int64(strings.Count(query, "notify")))
	})
	for range turns {
		a := u.enter("lock")
		await(a)
		u.remove(a)
	}
	if reads.Load() > turns-5 || hints.Load() > 0 {
		t.Errorf("%d turns have taken %d reads and %d hints", turns, reads.Load(), hints.Load())
	}
}

// Goal: the view of an entry and that of a poll never replace a later one. Method: their answers are applied late.
func TestEntry_IsOrderedAmongPolls(t *testing.T) {
	u := newServer(t).leased()
	u.CatchUp(u.ctx)
	p, sent := newPoller(u.Client), time.Now() // it does not run
	w, _ := p.start(&watch{subject: backend.Subject{Name: "lock", Queue: true}, ofRules: true})
	poll := func() answer {
		a, _, err := p.read([]*watch{w})
		testenv.Check(t, err)
		return a
	}
	before := poll()
	p.apply([]*watch{w}, before, sent)
	key := u.enter("lock")
	enter := func() {
		p.entries["lock"]++
		sole := soleKey{election.Candidate{Token: key.Token}, before.origin}
		p.entered([]election.Request{key.Request}, map[string]soleKey{"lock": sole})
	}
	enter()
	if p.apply([]*watch{w}, before, sent); len(w.view.Keys) != 1 {
		t.Errorf("after an earlier poll, the view is %+v", w.view)
	}
	u.remove(key)
	p.apply([]*watch{w}, poll(), sent)
	if enter(); len(w.view.Keys) != 0 {
		t.Errorf("after an earlier entry, the view is %+v", w.view)
	}
}

// contend lets users take one lock in turns. Views must never go back, and no turns overlap. It returns the number of
// their queries that have each text.
func contend(users []*user, turns int, texts ...string) []int64 {
	var holders, last atomic.Int64
	var all sync.WaitGroup
	counts := make([]atomic.Int64, len(texts))
	for _, u := range users {
		await := u.queue("lock")
		u.link.Tap(func(query string) {
			for i, text := range texts {
				counts[i].Add(int64(min(1, strings.Count(query, text))))
			}
		})
		all.Go(func() {
			for range turns {
				a := u.enter("lock")
				if await(a); holders.Add(1) != 1 || last.Swap(a.Token) >= a.Token {
					u.t.Errorf("the turn %d is out of order", a.Token)
				}
				u.CatchUp(u.ctx)
				holders.Add(-1)
				u.remove(a)
			}
		})
	}
	all.Wait()
	found := make([]int64, len(texts))
	for i := range counts {
		found[i] = counts[i].Load()
	}
	return found
}

// Goal: clients that contend for a lock tell each other of their turns, and prepare their statements.
func TestHint_WakesTheNextOne(t *testing.T) {
	s := newServer(t)
	users := []*user{s.leased(), s.leased(), s.leased()}
	if n := contend(users, 20, "; listen ", "pg_notify", "execute veche"); slices.Contains(n, 0) {
		t.Errorf("the queries that listen, notify and execute are %d", n)
	}
}

// Goal: clients that may not run the discreet forms of LISTEN and NOTIFY use the plain ones.
func TestHint_NeedsNoFunction(t *testing.T) {
	s := newServer(t)
	s.sql("revoke execute on function pg_notify from public; revoke usage on language plpgsql from public;" +
		"set role app; create table veche " + theTable.Columns)
	users := []*user{s.leased(), s.leased()}
	if n := contend(users, 10, "pg_notify", "; notify ", "veche.sql", "; listen "); n[0] > 2 || n[1] == 0 ||
		n[2] > 2 || n[3] <= n[2] {
		t.Errorf("the discreet and the plain queries that notify and listen are %d", n)
	}
}

// Goal: the next one listens behind a master whose key promises no hint, as after a slow answer at its start.
func TestHint_ComesWithoutAPromise(t *testing.T) {
	s := newServer(t)
	master, next := s.leased(), s.leased()
	master.enter("job")
	s.sql("update veche set reason = null where kind = 'key'")
	var listens atomic.Bool
	next.link.Tap(func(query string) { listens.CompareAndSwap(false, strings.Contains(query, "; listen ")) })
	next.queue("job")
	next.enter("job")
	s.until(listens.Load)
}

// Goal: a hint has the queue read that it names. Method: the change that a poll would find is deleted.
func TestHint_ReachesAnIdleConnection(t *testing.T) {
	s := newServer(t)
	master, next := s.leased(), s.leased()
	await := next.queue("job")
	s.until(func() bool { return master.hinting.Load() || master.Confirm(master.ctx) != nil })
	var listens atomic.Bool
	next.link.Tap(func(query string) { listens.CompareAndSwap(false, strings.Contains(query, "; listen ")) })
	first, second := master.enter("job"), next.enter("job")
	s.until(listens.Load)
	next.CatchUp(next.ctx)
	s.sql("delete from veche where kind = 'key' and token = " + fmt.Sprint(first.Token) +
		"; notify " + channelOf(next.id) + ", '6a6f62'")
	await(second)
}

// until waits for a condition.
func (s server) until(holds func() bool) {
	s.t.Helper()
	for late := time.After(child.Timeout); !holds(); {
		select {
		case <-time.After(time.Millisecond):
		case <-late:
			s.t.Fatal("the event has not come")
		}
	}
}

// Goal: nothing listens, notifies or is prepared on a connection that a pooler shares with the application.
func TestExtras_StayAwayFromAPooler(t *testing.T) {
	s := newServer(t)
	pooler, err := s.Pooler(pgserver.Config{Settings: []string{"default_pool_size=1"}})
	testenv.Check(t, err)
	pgserver.Keep(t, pooler)
	var users []*user
	for range 3 {
		u := s.open()
		u.link.Aim(pooler.Addr())
		u.id, users = u.do(election.Request{Kind: election.Grant}).Lease, append(users, u)
	}
	if n := contend(users, 10, "listen", "notify", "prepare", "select 'key'"); !slices.Equal(n, []int64{0, 0, 0, 30}) {
		t.Errorf("the queries that listen, notify, prepare and enter are %d", n)
	}
}

// Goal: while a commit of the application holds the lock of all notifications, a lock goes on, with few further hints.
func TestHint_GivesUpAtAFrozenCommit(t *testing.T) {
	s := newServer(t)
	users := []*user{s.leased(), s.leased(), s.leased()}
	thaw, err := s.FreezeNotifications()
	testenv.Check(t, err)
	defer func() { testenv.Check(t, thaw()) }()
	began := time.Now()
	hints := contend(users, 10, "pg_notify")[0]
	most := 3 * int64(1+time.Since(began)/(10*time.Second))
	if hints > most || !strings.Contains(s.Log(), "lock timeout") {
		t.Errorf("there were %d hints, want up to %d that fail", hints, most)
	}
}

// Goal: a member of a group has no turn, so it neither listens nor is told of a removal.
func TestHint_IsNotForMembers(t *testing.T) {
	s := newServer(t)
	users, extras := []*user{s.leased(), s.leased()}, atomic.Int64{}
	var keys []election.Answer
	for _, u := range users {
		u.link.Tap(func(query string) { extras.Add(int64(strings.Count(query, "listen") + strings.Count(query, "notify"))) })
		w := u.watch("group", true)
		join := election.Request{Kind: election.Enter, Lease: u.id, Election: "group", Member: true}
		answers, err := u.Enter(u.ctx, []election.Request{join}, u.now)
		testenv.Check(t, err)
		keys = append(keys, answers...)
		u.mustSee(w, len(keys))
	}
	users[0].remove(keys[0])
	if users[1].CatchUp(users[1].ctx); extras.Load() > 0 {
		t.Error("a member has listened, or has sent a hint")
	}
}

// Goal: prepared statements follow the table through a restore and a new creation, and still notice the lost commits.
func TestPrepared_FollowTheTable(t *testing.T) {
	s := newServer(t)
	u := s.leased(func(c *Config) { c.TTL = time.Minute })
	for _, event := range []func() error{
		func() error { return s.Restore() },
		func() error { s.sql("drop table veche"); return s.open().Put(u.ctx, "k", "v") },
	} {
		testenv.Check(t, s.Archive())
		executed := u.prepare(s)
		cluster := u.Cluster()
		testenv.Check(t, errors.Join(event(), u.Confirm(u.ctx)))
		if !executed.Load() || u.Cluster() == cluster {
			t.Error("the statements are not prepared any more, or the loss was not noticed")
		}
		u.id = u.do(election.Request{Kind: election.Grant}).Lease
	}
}

// Goal: if its session lacks the prepared statements, as behind a pooler that was taken for the server, a put is
// repeated without them.
func TestPrepared_AreLost(t *testing.T) {
	s := newServer(t)
	u := s.leased()
	s.sql(`create function forget() returns trigger language plpgsql as $$ begin deallocate all; return null; end $$;
		create constraint trigger forget after insert on veche initially deferred
		for each row when (new.kind = 'value') execute function forget()`)
	executed := u.prepare(s)
	testenv.Check(t, errors.Join(u.Put(u.ctx, "a", "v"), u.Put(u.ctx, "b", "v")))
	if executed.Load() || !strings.Contains(s.Log(), "prepared statement") {
		t.Error("the session has not lost its statements, or the client still uses them")
	}
}

// Goal: a client goes on after a change of the table that its prepared statements cannot follow.
func TestPrepared_OutlastAChangedColumn(t *testing.T) {
	s := newServer(t)
	u := s.leased()
	u.prepare(s)
	s.sql("alter table veche alter column token type numeric")
	if testenv.Check(t, u.Put(u.ctx, "k", "v")); !strings.Contains(s.Log(), "cached plan must not change") {
		t.Error("no statement has failed")
	}
}

// prepare takes a lock until the statements are prepared. The result says whether the latest query has used them.
func (u *user) prepare(s server) (executed *atomic.Bool) {
	executed = &atomic.Bool{}
	u.link.Tap(func(query string) { executed.Store(strings.Contains(query, "execute veche")) })
	s.until(func() bool { u.remove(u.enter("job")); return executed.Load() })
	return executed
}
