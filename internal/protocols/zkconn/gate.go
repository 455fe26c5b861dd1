package zkconn

import (
	"veche/internal/state/store"
	"veche/internal/state/znode"
)

// Time is a reading of a clock that is never slow and includes suspension, or a duration, in nanoseconds.
type Time int64

// Never is later than any reading.
const Never Time = 1 << 62

// A Gate decides when a connection's session is renewed, and when bytes may leave for its client.
//
// A client trusts its session for two thirds of the timeout T after it has last received anything. A session lasts
// for T after the beginning of a renewal that is confirmed. So bytes leave only within T/4 of such a beginning. The
// last twelfth is for the network and the clocks. A member without a majority confirms nothing, and so falls silent in time.
type Gate struct {
	Timeout Time

	heard     Time // when the client last showed that it lives
	begun     Time // the latest renewal
	confirmed Time // when the latest confirmed one began
	renewing  bool
}

// NewGate returns the gate of a connection whose session was opened or resumed by a command that was sent at a time.
func NewGate(timeout, sent Time) Gate {
	return Gate{Timeout: timeout, heard: sent, begun: sent, confirmed: sent}
}

// Heard records that the client has sent something, or has taken a part of a long answer.
func (g *Gate) Heard(now Time) { g.heard = max(now, g.begun+1) }

// Answered records that a reply is ready. If it has taken long, the client's pings were not read meanwhile, so that counts as hearing it.
func (g *Gate) Answered(now Time) {
	if now > g.heard+g.Timeout/4 {
		g.Heard(now)
	}
}

// Open reports whether bytes may leave.
func (g *Gate) Open(now Time) bool { return now < g.confirmed+g.Timeout/4 }

// Due returns when to begin a renewal. One follows whatever is heard, and at most ten do in a timeout.
//
// An idle client pings only every T/3. So that its events do not wait for that, bytes that wait cause a renewal too.
// They do so only for T/2 after the client was heard, or they would keep the session of a dead one.
func (g *Gate) Due(now Time, waiting bool) Time {
	switch {
	case g.renewing:
		return Never
	case g.heard > g.begun:
		return g.begun + g.Timeout/10
	case waiting && !g.Open(now) && now < g.heard+g.Timeout/2:
		return now
	}
	return Never
}

// Begin records that a renewal begins, and returns when the connection is to be closed unless that is confirmed.
// A busy client may not notice silence, and would then not look for another member.
func (g *Gate) Begin(now Time) (limit Time) {
	g.begun, g.renewing = now, true
	return now + g.Timeout/3
}

// Confirm records that the renewal has succeeded.
func (g *Gate) Confirm() { g.confirmed, g.renewing = g.begun, false }

// A Standing is what a store says of a connection's session.
type Standing uint8

// The standings.
const (
	Gone    Standing = iota // the session has ended, or a later connection has resumed it
	Kept                    // a read with the note of leases.SessionRenewal renews it, if the read still finds it so
	Lapsing                 // only a znode.Keep renews it, which has succeeded if the session is not Gone afterwards
)

// StandingOf returns the standing of a session. The attachment is checked on the state after a renewal, and is no part of
// a note. A note from an earlier connection can thus lengthen the session once, but never opens that connection's gate.
func StandingOf(s *store.Store, h znode.Owner) Standing {
	switch status, _ := s.LeaseStatus(store.Lease(h.Session)); {
	case !s.Tree().Holds(h):
		return Gone
	case status.Kept:
		return Kept
	}
	return Lapsing
}
