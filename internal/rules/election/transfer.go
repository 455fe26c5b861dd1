package election

import "slices"

const (
	// transferAfter is how long a term, the voter's leadership and the health of the others must have lasted.
	transferAfter = 1000 * Millisecond
	// lockMax is the longest term that counts as a lock if its holder ends it.
	lockMax = 60_000 * Millisecond
	// transferTriesMax bounds the attempts in a row, since each one writes to all disks. The pause between them doubles.
	// A new Raft term begins a new row if that pause has been over for transferRest.
	transferTriesMax, transferRest = 6, 60_000 * Millisecond
	// tripsInTTL limits a round trip with a write. A transfer holds up renewals for six of those, and a term bears half its TTL.
	tripsInTTL = 20
)

// A Leadership is what the voter of a steward knows while it is Raft's leader. It is zero otherwise.
type Leadership struct {
	Term   uint64 // Raft's
	Config uint64 // the index of the configuration
	Busy   bool   // members or leadership are changing, or work waits at this voter
	Others []Peer // the other voters

	Predecessor uint64 // the previous leader; 0 if it is unknown, or was this voter
	Given       bool   // it has transferred its leadership, and has neither left nor failed
}

// A Peer is another voter, as Raft's leader sees it.
type Peer struct {
	ID        uint64
	Healthy   bool
	Outranked bool // Raft's priorities would take leadership back from it
	RoundTrip Time
}

// Transfer decides when the voter of a master gives Raft's leadership to another one. If the master's machine
// is lost after that, its lease runs out without a Raft election, which would begin the TTL again.
//
// Leadership that is given to a master stays there, since an operator or another master has chosen so.
// Thus no transfer causes another one.
type Transfer struct {
	began map[string]Time // the terms that are not stopped, by election
	lock  Time            // the longest term that has counted as a lock

	term, config uint64 // of the latest Leadership
	healthy      int    // its healthy peers
	steady       Time   // since when these three are unchanged
	chosen       bool   // leadership was given to this steward as a master

	trying bool
	tries  int
	tryAt  Time
	lookAt Time // see restAfterWalk
}

// TripMax returns how long a round trip with a write may take, if a transfer is not to endanger a lease.
func TripMax(ttl Time) Time { return ttl / tripsInTTL }

// Notice records a decision of the steward.
func (a *Transfer) Notice(now Time, n Notice) {
	switch began, held := a.began[n.Election]; {
	case n.Kind == Elected:
		if len(a.began) == 0 {
			a.began, a.chosen, a.tries, a.tryAt = map[string]Time{}, false, 0, 0
		}
		a.began[n.Election] = now
	case held && (n.Kind == Stopped || n.Kind == Released):
		if (n.Why == Resigned || n.Why == Withdrawn) && now-began <= lockMax {
			a.lock = max(a.lock, now-began)
		}
		delete(a.began, n.Election)
	}
}

// Step returns the voter to which leadership is to go now, or 0. Tried must follow the attempt.
// The renewals of a master make it step often enough, so Step needs no timer.
func (a *Transfer) Step(now Time, s *Steward, r Leadership) (to uint64) {
	if a.observe(now, r); now < a.lookAt {
		return 0
	}
	a.lookAt = now + restAfterWalk(s.entries.len())
	voters, rest := len(r.Others)+1, transferAfter
	if a.healthy < len(r.Others) {
		rest += 2 * s.cfg.TTL // a new leader would lengthen the lease of a lost machine
	}
	switch {
	case a.healthy <= voters/2: // the others could not go on without this machine
	case a.chosen:
	case a.trying || a.tries >= transferTriesMax || now < a.tryAt:
	case now-a.steady < rest || a.age(now) < transferAfter+2*a.lock:
	case s.Sure()-now < s.cfg.TTL/4*3: // a renewal is late
	case s.otherMasters() >= len(r.Others):
	default:
		to = r.successor(TripMax(s.cfg.TTL))
		a.trying = to != 0
	}
	return to
}

// Tried records the end of an attempt. A success counts too, since leadership may come back.
func (a *Transfer) Tried(now Time) {
	a.trying, a.tries, a.tryAt = false, a.tries+1, now+transferAfter<<a.tries
}

func (a *Transfer) observe(now Time, r Leadership) {
	healthy := 0
	for _, p := range r.Others {
		if p.Healthy {
			healthy++
		}
	}
	if r.Term != a.term {
		if a.chosen = a.age(now) > 0; now > a.tryAt+transferRest {
			a.tries = 0
		}
	}
	a.chosen = a.chosen && r.Given
	if r.Busy || r.Term != a.term || r.Config != a.config || healthy != a.healthy {
		a.term, a.config, a.healthy, a.steady = r.Term, r.Config, healthy, now
	}
}

// age returns how long the oldest term has lasted, or 0 without one.
func (a *Transfer) age(now Time) (age Time) {
	for _, began := range a.began {
		age = max(age, now-began)
	}
	return age
}

// successor returns the nearest voter that may lead, or 0. It passes over the predecessor, which may fail again.
func (r Leadership) successor(tripMax Time) uint64 {
	var best Peer
	for _, p := range r.Others {
		switch {
		case !p.Healthy:
		case p.RoundTrip > tripMax:
			return 0
		case p.Outranked:
		case best.ID == 0 || best.ID == r.Predecessor || p.ID != r.Predecessor && p.RoundTrip < best.RoundTrip:
			best = p
		}
	}
	return best.ID
}

// otherMasters returns how many other stewards are first in the queues in which this one is a candidate.
func (s *Steward) otherMasters() int {
	var leases []int64
	for _, e := range s.entries.all() {
		if e.role == candidate && len(e.queue) > 0 && !e.key.oldest && !slices.Contains(leases, e.queue[0].Lease) {
			leases = append(leases, e.queue[0].Lease)
		}
	}
	return len(leases)
}
