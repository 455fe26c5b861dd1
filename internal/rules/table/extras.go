package table

const (
	// No extra follows a request that has taken more than TTL/extraParts.
	extraParts = 20
	// mutedFor is for how long a steward sends no hint after one has failed.
	mutedFor = 10 * second
	// prepareAfter is the number of writes after which a connection gets prepared statements. A candidate that only
	// waits or leads never makes so many, and costs the server no memory for plans.
	prepareAfter = 8
)

// Extras decides when a steward makes the requests that only save time: hints, LISTEN and PREPARE.
//
// Two of them leave state in the session, which a pooler would pass on to the application. So they need a direct
// connection. In a slow database, the turn belongs to a renewal, and a poll comes no later than a hint would.
type Extras struct {
	TTL Time

	direct, quick bool
	mutedUntil    Time
	writes        int // on this connection
}

// Ended records a request, and whether the connection that is kept after it leads to the server itself.
func (e *Extras) Ended(took Time, direct, write bool) {
	if e.direct, e.quick = direct, took <= min(e.TTL/extraParts, pollMax); write {
		e.writes++
	}
}

// Connects records that the next request opens a connection.
func (e *Extras) Connects() { e.writes = 0 }

// HintFailed records that the server has refused a hint, or has not had the lock of the notifications in time.
func (e *Extras) HintFailed(now Time) { e.mutedUntil = now + mutedFor }

// Hints reports whether the steward sends hints, and may listen for them.
func (e *Extras) Hints(now Time) bool { return e.direct && e.quick && now >= e.mutedUntil }

// Prepares reports whether the connection is to have prepared statements.
func (e *Extras) Prepares() bool { return e.direct && e.quick && e.writes >= prepareAfter }
