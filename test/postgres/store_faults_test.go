//go:build postgres

package postgres

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"veche/internal/dev/pgserver"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// faults returns a deck.
func (s *storm) faults() []func() {
	return []func(){
		s.kill, s.pause, s.cut, s.restart, s.failOver(false), s.failOver(true), s.restore, s.shiftDate, s.shiftDate,
		s.delay("select 'value'"), s.delay("_enter_", "select 'key'"),
		s.delay("_remove_", "delete from veche where kind = 'key'"),
		s.delay("update veche set dated"), s.delay("_turn_", "insert into veche as h"),
		s.slowLink(stormTTL/8, stormTTL/3), s.slowLink(stormTTL/3, stormTTL), s.busyPool,
	}
}

// quietFaults returns those that neither end is told of.
func (s *storm) quietFaults() []func() { return []func(){s.drop, s.loseHints, s.freezeHints} }

func pick[T any](s *storm, all ...T) T { return all[s.IntN(len(all))] }

// victim returns a sound member, which is often the master.
func (s *storm) victim() *testbed.Member {
	m, aimed := pick(s, s.Members...), s.IntN(3) > 0
	if master, _ := s.master("job"); master != nil && aimed {
		m = master
	}
	s.mend(m)
	return m
}

func (s *storm) mend(m *testbed.Member) {
	if mend := s.unhealthy[m]; mend != nil {
		delete(s.unhealthy, m)
		s.Notef("%s is mended", m)
		mend()
	}
}

func (s *storm) mendAll() {
	for _, m := range s.Members {
		s.mend(m)
	}
}

func (s *storm) kill() {
	m := s.victim()
	m.Kill()
	s.unhealthy[m] = func() { s.boot(m) }
}

func (s *storm) pause() {
	m := s.victim()
	m.Pause()
	s.unhealthy[m] = m.Resume
}

func (s *storm) cut() {
	m := s.victim()
	s.Notef("%s is cut off", m)
	s.links[m].Cut(true)
	s.unhealthy[m] = func() { s.links[m].Cut(false) }
}

// drop makes the connection of a member lose everything.
func (s *storm) drop() {
	m := s.victim()
	s.Notef("the connection of %s is dropped", m)
	s.links[m].Drop()
}

// loseHints makes all links lose hints, until one has. One of them goes on with that.
func (s *storm) loseHints() {
	s.mendAll() // a pooler gets none
	m := s.victim()
	s.Notef("hints are lost")
	for _, link := range s.links {
		link.Deaf.Store(true)
	}
	s.Until("a hint is lost", func() bool {
		s.work(time.Millisecond)
		for _, link := range s.links {
			s.occurred["lost hints"] += int(link.Unheard.Swap(0))
		}
		return s.occurred["lost hints"] > 0
	})
	for other, link := range s.links {
		link.Deaf.Store(other == m)
	}
	s.unhealthy[m] = func() { s.links[m].Deaf.Store(false) }
}

// freezeHints lets a commit of the application hold the lock of all notifications, until a hint has failed for that.
func (s *storm) freezeHints() {
	s.mendAll() // a pooler sends none
	s.Notef("a commit with NOTIFY is frozen")
	thaw, err := s.db.FreezeNotifications()
	testenv.Check(s, err)
	defer func() { testenv.Check(s, thaw()) }()
	s.Until("a hint is refused", func() bool {
		s.work(stormTTL / 4)
		return strings.Contains(s.db.Log(), "pg_notify('veche_")
	})
	s.occurred["refused hints"]++
}

// delay takes a request away, so that the steward repeats it or gives up, and delivers it later. The parts
// are in the name of a prepared statement, or in the text of another.
func (s *storm) delay(parts ...string) func() {
	return func() {
		m := s.victim()
		s.Notef("a request of %s with %q will be late", m, parts)
		trap := s.links[m].Catch(parts...)
		s.work(stormTTL / 4)
		m.App().Say("withdraw job\ncampaign job")
		s.unhealthy[m] = func() {
			if s.links[m].Deliver(trap) {
				s.occurred["late requests"]++
			}
		}
	}
}

// slowLink delays each request of a member by a time between two limits. If a lease outlasts the longer one, that
// goes on until a renewal has shared a transaction.
func (s *storm) slowLink(least, most time.Duration) func() {
	return func() {
		outlasted := most < stormTTL/2
		if outlasted {
			s.mendAll() // a busy pool would add its own delay
		}
		m, by := s.victim(), least+time.Duration(s.Int64N(int64(most-least)))
		s.Notef("each request of %s takes %v", m, by)
		var shared atomic.Int64
		s.links[m].Tap(func(query string) {
			if isShared(query) {
				shared.Add(1)
			}
			<-time.After(by)
		})
		s.unhealthy[m] = func() {
			s.links[m].Tap(func(string) {})
			s.occurred["shared renewals"] += int(shared.Load())
		}
		s.Until("a renewal shares a transaction", func() bool {
			s.work(time.Millisecond)
			return shared.Load() > 0 || !outlasted
		})
	}
}

func isRenewal(query string) bool { return strings.Contains(query, "returning lease") }

// isShared reports whether a query has a renewal, and begins like a read or like another write.
func isShared(query string) bool {
	return isRenewal(query) && slices.ContainsFunc([]string{"lock table", "into veche as h", "_turn_"},
		func(part string) bool { return strings.Contains(query, part) })
}

// busyPool leads all members through a pool of one connection, which the application keeps busy.
func (s *storm) busyPool() {
	m, each := s.victim(), pick(s, stormTTL/8, stormTTL/4, stormTTL/3, stormTTL/2)
	s.Notef("a busy pool delays all requests by up to %v", each)
	pooler, err := s.db.Pooler(pgserver.Config{Settings: []string{"default_pool_size=1", "server_login_retry=1"}})
	testenv.Check(s, err)
	pgserver.Keep(s, pooler)
	ctx, stop := context.WithCancel(s.TB.Context())
	ended := make(chan int, 1)
	go func() { ended <- pooler.Occupy(ctx, each) }()
	s.aim(pooler.Addr())
	s.sql("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'veche'")
	s.unhealthy[m] = func() {
		stop()
		s.aim(s.db.Addr())
		testenv.Check(s, pooler.Kill())
		s.occurred["transactions of the application"] += <-ended
	}
	s.Until("a member uses the pool", func() bool {
		s.work(stormTTL)
		return strings.Count(pooler.Log(), "login attempt") > 1
	})
}

// aim sends the further connections of all members to an address.
func (s *storm) aim(addr string) {
	for _, link := range s.links {
		link.Aim(addr)
	}
}

func (s *storm) restart() {
	s.Notef("the database restarts")
	testenv.Check(s, pick(s, s.db.Kill, s.db.Stop)())
	s.work(pick(s, 0, stormTTL/2, stormTTL))
	testenv.Check(s, s.db.Start())
}

// unnoticed does what only a process with a memory can notice. Each has seen the state before, and none starts soon
// after. The job has just changed hands, and its master may be out of reach.
func (s *storm) unnoticed(what string, event func() error) {
	s.mendAll()
	s.victim().App().Say("withdraw job\ncampaign job")
	s.mustRecover()
	s.mustRecover() // each has written since the call
	pick(s, s.cut, s.cut, s.pause, s.delay("select 'value'"), func() {})()
	s.Notef("%s", what)
	testenv.Check(s, event())
	s.blind = time.Now().Add(stormTTL)
	s.work(stormTTL / 4)
}

func (s *storm) shiftDate() {
	by := pick(s, -time.Hour, -stormTTL, stormTTL, time.Hour)
	s.unnoticed("the date is wrong by "+by.String(), func() error { return s.db.ShiftDate(by) })
}

func (s *storm) restore() {
	testenv.Check(s, s.db.Archive())
	flag := pick(s, "--jobs=1", "--jobs=2", "--single-transaction")
	s.unnoticed("pg_restore "+flag, func() error { return s.db.Restore(flag) })
}

func (s *storm) failOver(lags bool) func() {
	return func() {
		old := s.db
		standby, err := old.Standby(pgserver.Config{})
		testenv.Check(s, err)
		pgserver.Keep(s, standby)
		promote := func() error {
			s.aim(standby.Addr())
			s.db, s.servers = standby, append(s.servers, standby)
			return standby.Promote()
		}
		if !lags {
			s.Notef("a synchronous standby takes over")
			testenv.Check(s, errors.Join(old.Kill(), promote()))
			return
		}
		testenv.Check(s, old.Lag(standby))
		s.unnoticed("a standby that lags takes over", func() error {
			return errors.Join(old.Kill(), standby.Start(), promote())
		})
	}
}
