package store

import "testing"

// Goal: a Tick counts only if it continues from the present time, so that a late one of an old leader ends no lease.
func TestTick_ContinuesFromThePresent(t *testing.T) {
	for name, c := range map[string]struct {
		tick Tick
		want error
	}{
		"the next":             {Tick{From: 100, At: 300}, nil},
		"one that comes late":  {Tick{From: 0, At: 300}, ErrTick},
		"one that comes early": {Tick{From: 200, At: 300}, ErrTick},
		"one that goes back":   {Tick{From: 100, At: 50}, ErrTick},
		"one that is too long": {Tick{From: 100, At: 101 + TickMax}, ErrTick},
	} {
		s := New()
		do(t, s, Command{Tick: &Tick{At: 100}})
		if err := s.Apply(EncodeTick(nil, &c.tick)).Err; err != c.want {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

// Goal: a lease in milliseconds ends exactly its TTL after the Tick that has set its deadline.
func TestTick_EndsALeaseToTheMillisecond(t *testing.T) {
	s := New()
	do(t, s, Command{LeaseGrantMillis: &LeaseGrantMillis{ID: 1, TTL: 1500}})
	var from Time
	for _, c := range []struct {
		at     Time
		leases int
	}{{100, 1}, {1000, 1}, {1599, 1}, {1600, 0}} {
		do(t, s, Command{Tick: &Tick{From: from, At: c.at, Renewals: 1}})
		if from = c.at; s.LeaseCount() != c.leases {
			t.Errorf("at %d there are %d leases", c.at, s.LeaseCount())
		}
	}
}

// Goal: the time for which a leader was suspended hardly counts, since no client could renew its lease.
func TestTicker_DiscountsAPause(t *testing.T) {
	s := New()
	do(t, s, Command{LeaseGrant: &LeaseGrant{ID: 1, TTL: 5}})
	var k Ticker
	k.Next(s, 1)
	tick := k.NextWithin(s, 60_000, 1)
	if tick == nil {
		t.Fatal("no Tick is due after the pause")
	}
	if passed := tick.At - tick.From; passed > 2*TickerStep {
		t.Errorf("the pause advances the clock by %d ms", passed)
	}
}
