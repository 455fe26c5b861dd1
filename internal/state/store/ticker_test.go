package store

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// Goal: a lease never ends earlier than its time to live after the last renewal, and late
// only by the ticks. Method: leaders in virtual time that come and go, stand still and
// lose proposals; a Tick that was proposed may be applied late, by whichever leads then.
func TestTicker_LeasesEndInTime(t *testing.T) {
	ends := 0
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		s, now := New(), Time(1)
		var leader Ticker
		var delayed []*Tick
		renewed := map[Lease]Time{}
		calm := now // since when nothing has delayed the clock
		active := now
		apply := func(c Command) Result {
			res := s.Execute(&c)
			for id, at := range renewed {
				if s.leaseExists(id) {
					continue
				}
				if now < at+5000 {
					t.Fatalf("seed %d: lease %d ended %d ms after its last renewal", seed, id, now-at)
				}
				delete(renewed, id)
				ends++
			}
			return res
		}
		for range 2000 {
			switch step := r.IntN(200); {
			case step < 5:
				id := Lease(step + 1)
				if res := apply(Command{LeaseRenew: &LeaseRenew{IDs: []Lease{id}}}); res.Lease.TTLs[0] == 0 {
					apply(Command{LeaseGrant: &LeaseGrant{ID: id, TTL: 5}})
				}
				renewed[id] = now
			case step == 5:
				leader, calm = Ticker{}, now
			case step == 6:
				now += Time(r.IntN(20_000))
				active, calm = active+2*TickerStep, now
			case step == 7 && len(delayed) > 0:
				apply(Command{Tick: delayed[0]})
				delayed, calm = delayed[1:], now
			default:
				step := Time(r.IntN(150))
				now, active = now+step, active+step
				tick := leader.Next(s, now)
				if tick == nil {
					break
				}
				if r.IntN(50) == 0 {
					delayed, calm = append(delayed, tick), now
				} else if apply(Command{Tick: tick}).Err == nil {
					leader.Applied(tick)
				}
				if s.sessions.clock > active {
					t.Fatalf("seed %d: the clock went on during a pause", seed)
				}
				for id, at := range renewed {
					if late := now - max(at, calm) - 5000; late > 1000 {
						t.Fatalf("seed %d: lease %d lives %d ms too long", seed, id, late)
					}
				}
			}
		}
	}
	if ends < 1000 {
		t.Errorf("only %d leases have ended", ends)
	}
}

// Goal: a Tick that was proposed before a renewal, and applied after it, does not shorten
// the lease. Method: between them a Tick that does not advance the clock.
func TestTick_WithoutTimeSetsNoDeadline(t *testing.T) {
	s := New()
	delayed := Command{Tick: &Tick{At: 2000}}
	s.Execute(&Command{LeaseGrant: &LeaseGrant{ID: 1, TTL: 2}})
	for _, c := range []Command{{Tick: &Tick{Renewals: 1}}, delayed} {
		if res := s.Execute(&c); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	if !s.leaseExists(1) {
		t.Error("the lease ended at once")
	}
}

// Goal: nothing is proposed without leases, and little while they are idle. Method: ask
// every 100 ms of a minute.
func TestTicker_RestsWhileNothingIsDue(t *testing.T) {
	for _, c := range []struct{ leases, want int }{{0, 0}, {1, 60}} {
		s := New()
		for id := range c.leases {
			s.Execute(&Command{LeaseGrant: &LeaseGrant{ID: Lease(id + 1), TTL: 3600}})
		}
		var k Ticker
		ticks := 0
		for now := Time(1); now <= 60_000; now += TickerStep {
			if tick := k.Next(s, now); tick != nil {
				ticks++
				s.Execute(&Command{Tick: tick})
				k.Applied(tick)
			}
		}
		if ticks > c.want || ticks < c.want*9/10 {
			t.Errorf("%d leases: %d ticks in a minute, expected %d", c.leases, ticks, c.want)
		}
	}
}

// Goal: many leases that end at once do not stop the store, and are gone soon. Method:
// 100,000 leases with a key each; the time of each Tick, and their number.
func TestTicker_ManyLeasesEndInPortions(t *testing.T) {
	testenv.Long(t)
	const leases = 100_000
	s := New()
	for id := Lease(1); id <= leases; id++ {
		s.Execute(&Command{LeaseGrant: &LeaseGrant{ID: id, TTL: 2}})
		s.Execute(&Command{Put: &Put{Key: appendInt([]byte("key"), id), Lease: id}})
	}
	var k Ticker
	now, ticks, longest := Time(1), 0, time.Duration(0)
	for ; s.Keys() > 0; now += TickerStep {
		for tick := k.Next(s, now); tick != nil; tick = k.Next(s, now) {
			begin := time.Now()
			s.Execute(&Command{Tick: tick})
			longest = max(longest, time.Since(begin))
			k.Applied(tick)
			ticks++
		}
		if now > 60_000 {
			t.Fatalf("%d keys are left after a minute", s.Keys())
		}
	}
	t.Logf("%d ticks, the longest took %v", ticks, longest)
	if most := 4 * leases / tickWorkMax; ticks > most || len(s.Leases()) > 0 {
		t.Errorf("%d ticks, expected at most %d; %d leases are left", ticks, most, len(s.Leases()))
	}
}

// tickFor asks a Ticker whenever it wants to be asked, until the time end, and applies its Ticks.
// It calls each before the first question at each time, and returns the number of Ticks.
func tickFor(s *Store, end Time, each func(now Time)) (ticks int) {
	var k Ticker
	for now, next := Time(1), Time(1); now <= end; now++ {
		if each(now); now < next {
			continue
		}
		for tick := k.Next(s, now); tick != nil; tick = k.Next(s, now) {
			s.Execute(&Command{Tick: tick})
			k.Applied(tick)
			ticks++
		}
		next = now + k.Wait()
	}
	return ticks
}

// Goal: a lease outlasts its time to live by about a tenth, and is never shorter. Method: in
// virtual time, renew it last at every phase of the Ticks, also after a snapshot.
func TestTicker_FollowsTheShortestLease(t *testing.T) {
	for _, ttl := range []Time{500, 750, 1000, 2000} {
		for last := Time(300); last < 700; last += 7 {
			s := New()
			s.Execute(&Command{LeaseGrant: &LeaseGrant{ID: 1, TTL: 60}})
			s.Execute(&Command{LeaseGrantMillis: &LeaseGrantMillis{ID: 2, TTL: ttl}})
			s, err := Restore(bytes.NewReader(s.Snapshot()))
			if err != nil {
				t.Fatal(err)
			}
			var lived Time
			tickFor(s, 4000, func(now Time) {
				if now <= last && (last-now)%(ttl/5) == 0 {
					s.Execute(&Command{LeaseRenew: &LeaseRenew{IDs: []Lease{2}}})
				}
				if s.leaseExists(2) {
					lived = now - last
				}
			})
			if lived < ttl || lived > ttl+ttl/10+ttl/50 {
				t.Fatalf("a lease of %d ms, renewed last at %d, lived %d ms", ttl, last, lived)
			}
			if every := s.sessions.tickEvery(); every != tickRenewed {
				t.Fatalf("after the short lease has ended, Ticks come each %d ms", every)
			}
		}
	}
}

// Goal: Ticks stay rare however many leases are renewed or end. Method: count those of a
// minute, in which something happens each millisecond.
func TestTicker_TicksStayRare(t *testing.T) {
	for name, c := range map[string]struct {
		ttl   func(now Time) Time
		renew bool
		most  int // in a second
	}{
		"renewed, 500 ms": {func(Time) Time { return 500 }, true, 20},
		"renewed, 2 s":    {func(Time) Time { return 2000 }, true, 5},
		"renewed, 1 min":  {func(Time) Time { return 60_000 }, true, 2},
		"ending":          {func(now Time) Time { return 5000 + now%997 }, false, 10},
	} {
		s := New()
		ticks := tickFor(s, 60_000, func(now Time) {
			id := Lease(now)
			if c.renew {
				id = 1
				s.Execute(&Command{LeaseRenew: &LeaseRenew{IDs: []Lease{id}}})
			}
			s.Execute(&Command{LeaseGrantMillis: &LeaseGrantMillis{ID: id, TTL: c.ttl(now)}})
		})
		if ticks > 60*c.most || ticks < 50*c.most {
			t.Errorf("%s: %d ticks in a minute, expected %d", name, ticks, 60*c.most)
		}
	}
}

// Goal: a Tick that was proposed before a lease was closed, and applied after its LeaseLapse, does not
// shorten it. Method: a LeaseLapse that does not advance the clock, and so does not refuse that Tick.
func TestLapse_WithoutTimeSetsNoDeadline(t *testing.T) {
	s, ids := New(), []Lease{1}
	for _, c := range []Command{
		{LeaseGrant: &LeaseGrant{ID: 1, TTL: 3}}, {LeaseKeep: &LeaseKeep{IDs: ids}}, {LeaseClose: &LeaseClose{IDs: ids}},
		{LeaseLapse: &LeaseLapse{Tick: Tick{Renewals: 3}, Closed: 3, IDs: ids, Ages: []Time{1500}}}, {Tick: &Tick{At: 2000}},
	} {
		if res := s.Execute(&c); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	if s.LeaseCount() != 1 {
		t.Error("the lease has ended")
	}
}
