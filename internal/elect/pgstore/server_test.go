//go:build postgres

package pgstore

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/daemon/platform"
	"veche/internal/dev/child"
	"veche/internal/dev/pgserver"
	"veche/internal/dev/testenv"
	"veche/internal/elect/backend"
	"veche/internal/rules/election"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	pgserver.Isolate()
	m.Run()
}

// A server is a real PostgreSQL, whose errors end a test.
type server struct {
	*pgserver.Server
	t *testing.T
}

func newServer(t *testing.T, settings ...string) server {
	t.Parallel()
	return server{pgserver.For(t, settings...), t}
}

func (s server) sql(script string) string {
	s.t.Helper()
	out, err := s.SQL(script)
	testenv.Check(s.t, err)
	return out
}

func (s server) expect(query, want string) {
	s.t.Helper()
	if got := s.sql(query); got != want {
		s.t.Fatalf("%s returns %q, want %q", query, got, want)
	}
}

// A user is a client with a link of its own. Its lease lasts an hour.
type user struct {
	*Client
	t    *testing.T
	ctx  context.Context
	link *pgserver.Link
	log  *child.Lines
	id   int64 // of its lease
}

func (s server) open(change ...func(*Config)) *user {
	u := &user{t: s.t, link: pgserver.LinkTo(s.t, s.Addr()), log: child.NewLines(s.t, "the client", func(string) {})}
	db, err := Parse(u.link.URL())
	testenv.Check(s.t, err)
	log := slog.New(slog.NewTextHandler(u.log, nil))
	cfg := Config{Database: db, Platform: &platform.Platform{}, Log: log, TTL: time.Hour}
	for _, f := range change {
		f(&cfg)
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), child.Timeout)
	u.Client, u.ctx = Open(cfg), ctx
	s.t.Cleanup(func() { cancel(); u.Close() })
	return u
}

// leased returns a user with a lease.
func (s server) leased(change ...func(*Config)) *user {
	u := s.open(change...)
	u.id = u.do(election.Request{Kind: election.Grant}).Lease
	return u
}

func (u *user) do(r election.Request) backend.Result {
	u.t.Helper()
	r.Lease = u.id
	res, err := u.Do(u.ctx, r, u.cfg.TTL, u.now)
	testenv.Check(u.t, err)
	return res
}

// enter returns the answer for the first name.
func (u *user) enter(names ...string) election.Answer {
	u.t.Helper()
	var all []election.Request
	for _, name := range names {
		all = append(all, election.Request{Kind: election.Enter, Lease: u.id, Election: name, Value: name})
	}
	answers, err := u.Enter(u.ctx, all, u.now)
	testenv.Check(u.t, err)
	return answers[0]
}

func (u *user) remove(a election.Answer) {
	u.t.Helper()
	a.Kind = election.Remove
	u.do(a.Request)
}

// A watcher has the first and the latest view of a subject.
type watcher struct {
	first, latest atomic.Pointer[backend.View]
	reads         atomic.Int64
}

// watch returns once the subject has been read.
func (u *user) watch(name string, queue bool) *watcher {
	w := &watcher{}
	u.polls.add(backend.Subject{Name: name, Queue: queue}, func(v backend.View) {
		w.first.CompareAndSwap(nil, &v)
		w.latest.Store(&v)
		w.reads.Add(1)
	})
	u.CatchUp(u.ctx)
	return w
}

// mustSee checks the number of keys after the next poll.
func (u *user) mustSee(w *watcher, keys int) {
	u.t.Helper()
	if u.CatchUp(u.ctx); len(w.latest.Load().Keys) != keys {
		u.t.Fatalf("the view is %+v, want %d keys", w.latest.Load(), keys)
	}
}

// await waits for a channel.
func (u *user) await(c <-chan struct{}) {
	u.t.Helper()
	select {
	case <-c:
	case <-u.ctx.Done():
		u.t.Fatal("the event has not come")
	}
}
