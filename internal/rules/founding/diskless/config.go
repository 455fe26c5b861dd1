package diskless

import (
	"veche/internal/rules/drift"
	"veche/internal/rules/founding/roster"
)

// A Time is a number of milliseconds. As a moment it is above 0, on a clock of the caller.
type Time = roster.Millis

// Config is what all candidates must agree on.
type Config struct {
	Delay  Time // by which the listing may lag; 0 without DNS
	TTLMax Time // of any master's term, also in earlier clusters
	Expect int  // how many candidates a new cluster needs; at least 1
}

// VotersMax limits the voters of a new cluster.
const VotersMax = 5

// Stretch returns how long to wait so that d has passed on every clock, and for real.
// A delay may be any number of milliseconds, so it keeps those that drift.Wait rounds off.
func Stretch(d Time) Time { return drift.Wait(d) + d%4 }

// Wait returns for how long the same candidates must have been pledged before they found a cluster.
func (c Config) Wait() Time { return Stretch(2*c.Delay + c.TTLMax) }
