package table

import (
	"veche/internal/rules/drift"
	"veche/internal/rules/election"
	"veche/internal/rules/founding/roster"
)

// blankTimeout is assumed of a cluster whose Roster says nothing. It is the default of a witness.
const blankTimeout roster.Millis = 12_000

// A Move waits out the cluster that an application has had with a witness, as that cluster's successor would.
type Move struct {
	version string
	since   Time
}

// Wait records a read of the witness's row. It returns for how much longer that version must stand until the cluster
// and all its terms have ended. The row may then be replaced, if it still has the version.
func (m *Move) Wait(now Time, version string, r *roster.Roster) Time {
	if version != m.version {
		m.version, m.since = version, now
	}
	cover, term := r.Timeout, max(r.TTL, r.Wait)
	switch {
	case r.Epoch == roster.StoreEpoch:
		return 0
	case r.Blank():
		cover, term = blankTimeout, roster.TTLMax
	case r.Closed:
		cover = 0
	}
	wait := Time(cover)*election.Millisecond + drift.Wait(Time(term)*1000*election.Millisecond)
	return max(0, m.since+wait-now)
}
