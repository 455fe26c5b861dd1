package store

import "math"

// A Ticker decides when the leader of a group proposes a Tick, and with which time. It
// must be asked at least every TickerStep while Store.NeedsTicks, and after Wait if leases are to end on time.
//
// The clock of the store never runs faster than real time, also when the leader changes:
// each Tick advances it from the state that its proposer saw, by no more than the time
// since then, and is refused if another Tick came first. The clock stops while there is no
// leader, and while the leader is suspended or commits nothing.
type Ticker struct {
	clock  Time  // of the store when it was seen first
	passed Time  // since then, without pauses
	last   Time  // on the caller's clock, when Next was called last; 0 before the first call
	set    int64 // up to which renewal the last Tick was to set deadlines
	early  Time  // by how much less than TickerStep the next call of Next is due
}

// Next returns the Tick that is due, or nil. now is the time on a clock of the
// caller, read while s cannot change.
func (k *Ticker) Next(s *Store, now Time) *Tick { return k.NextWithin(s, now, TickMax) }

// NextWithin is Next for a caller that wants a Tick once the clock of the store is behind by most.
func (k *Ticker) NextWithin(s *Store, now, most Time) *Tick {
	at := &s.sessions
	if k.last == 0 || k.clock != at.clock || !s.NeedsTicks() {
		*k = Ticker{clock: at.clock, last: now, set: k.set}
	}
	k.passed = min(k.passed+min(now-k.last, 2*TickerStep), TickMax)
	k.last = now
	first, _ := at.byEnd.Min()
	renewed, rest := false, false // there are sessions without a deadline; also after the last Tick
	at.unset(math.MaxInt64, func(e ending) bool { renewed, rest = true, e.renewal <= k.set; return false })
	t := &Tick{From: at.clock, At: at.clock + k.passed, Renewals: at.renewals}
	if !s.NeedsTicks() {
		return nil
	}
	every := at.tickEvery()
	left := 2*every - k.passed // until the next Tick
	switch {
	case first.deadline <= at.clock: // the last one had too much work
		left = 0
	case rest:
		left = 1 - k.passed
	case renewed:
		left = every - k.passed
	}
	left = min(left, most-k.passed, max(first.deadline-t.At, every/endsPerTick-k.passed))
	k.early = max(0, TickerStep-every)
	if left <= 0 {
		return t
	}
	k.early = max(k.early, TickerStep-left)
	return nil
}

// Hurry makes the next Tick due as soon as it can set deadlines.
func (k *Ticker) Hurry() { k.set = math.MaxInt64 }

// Wait returns after how long Next is to be called again.
func (k *Ticker) Wait() Time { return TickerStep - k.early }

// Applied must be called when a Tick of Next was applied without an error.
func (k *Ticker) Applied(t *Tick) {
	if k.clock = t.At; t.At > t.From {
		k.set = t.Renewals
	}
	k.passed -= t.At - t.From
}
