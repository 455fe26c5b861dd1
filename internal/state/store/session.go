package store

import (
	"cmp"
	"encoding/binary"
	"math"

	"github.com/cespare/xxhash/v2"

	"veche/internal/state/btree"
)

// A Time is a moment on the clock of the store, in milliseconds. Only a Tick advances
// that clock, so it stands still while nothing is replicated.
type Time int64

const second Time = 1000

// never is the deadline of a session until a Tick has set it.
const never = Time(math.MaxInt64)

// A session ends by itself ttl after it was begun or renewed last. A lease is a session
// with keys.
//
// The replicated commands that begin and renew sessions have no time. The next Tick whose
// proposer has seen them sets the deadlines, counted from its own time. So a session is
// never too short, and too long by at most the time until that Tick.
type session struct {
	id       Lease
	ttl      Time
	renewal  int64 // number of the last renewal, until a Tick has set the deadline; then 0. Or kept
	deadline Time

	// renewed is the number of the last renewal, and stays. It only orders the list of leases, and is no part of the state.
	renewed int64
}

// An ending is the part of a session that orders it by its end.
type ending struct {
	deadline Time
	renewal  int64
	id       Lease
}

func (e *session) ending() ending { return ending{e.deadline, e.renewal, e.id} }

// seconds returns the time to live, rounded up, so that it is never 0.
func (e *session) seconds() int64 { return int64((e.ttl + second - 1) / second) }

// storedTTL returns the time to live as snapshots and digests have it: in seconds if a
// LeaseGrant can grant it, and otherwise in milliseconds, negated.
func (e *session) storedTTL() int64 {
	if e.ttl%second == 0 && e.ttl >= LeaseTTLMin*second {
		return int64(e.ttl / second)
	}
	return -int64(e.ttl)
}

// restoreTTL sets the time to live, and reports whether stored is a result of storedTTL.
func (e *session) restoreTTL(stored int64) bool {
	if e.ttl = Time(-stored); stored > 0 {
		e.ttl = Time(stored) * second
	}
	return e.ttl >= LeaseMillisMin && e.ttl <= LeaseTTLMax*second && e.storedTTL() == stored
}

// sessions are all sessions and their clock. The number of a renewal counts the commands
// that have begun or renewed sessions.
type sessions struct {
	byID     btree.Set[session]
	byEnd    btree.Set[ending] // those without a deadline are last, in order of renewals
	clock    Time
	renewals int64

	// short counts the sessions that need a Tick more often than each tickRenewed, by the
	// interval that they need, in units of tickGrain.
	short [tickRenewed / tickGrain]int32
}

func newSessions() sessions {
	return sessions{
		byID: btree.New(func(a, b session) int { return cmp.Compare(a.id, b.id) }),
		byEnd: btree.New(func(a, b ending) int {
			return cmp.Or(cmp.Compare(a.deadline, b.deadline), cmp.Compare(a.renewal, b.renewal), cmp.Compare(a.id, b.id))
		}),
	}
}

func (s *sessions) clone() sessions {
	c := *s
	c.byID, c.byEnd = s.byID.Clone(), s.byEnd.Clone()
	return c
}

// count adds n to the number of sessions that need Ticks as often as e.
func (s *sessions) count(e *session, n int32) {
	if every := e.ttl / ticksPerTTL; every < tickRenewed && e.renewal != kept {
		s.short[every/tickGrain] += n
	}
}

// tickEvery returns the time between two Ticks that the shortest session needs.
func (s *sessions) tickEvery() Time {
	for i, n := range &s.short {
		if n > 0 {
			return Time(i) * tickGrain
		}
	}
	return tickRenewed
}

// unset yields the sessions that wait for a deadline, up to a renewal.
func (s *sessions) unset(renewal int64, yield func(ending) bool) {
	s.byEnd.Ascend(ending{deadline: never}, func(e ending) bool { return e.renewal <= min(renewal, kept-1) && yield(e) })
}

// digest returns the term that a session adds to the sum of the store.
func (e *session) digest() uint64 {
	var b [32]byte
	binary.LittleEndian.PutUint64(b[0:], uint64(e.id))
	binary.LittleEndian.PutUint64(b[8:], uint64(e.storedTTL()))
	binary.LittleEndian.PutUint64(b[16:], uint64(e.renewal))
	binary.LittleEndian.PutUint64(b[24:], uint64(e.deadline))
	return xxhash.Sum64(b[:])
}

// setSession adds a session, or replaces its earlier state.
func (s *Store) setSession(e session) {
	if old, found := s.sessions.byID.Set(e); found {
		s.sessions.byEnd.Delete(old.ending())
		s.sessions.count(&old, -1)
		s.sum -= old.digest()
	} else {
		s.size += sessionSize
	}
	s.sessions.count(&e, 1)
	s.sessions.byEnd.Set(e.ending())
	s.sum += e.digest()
}

func (s *Store) dropSession(id Lease) {
	e, _ := s.sessions.byID.Get(session{id: id})
	s.sessions.byID.Delete(e)
	s.sessions.byEnd.Delete(e.ending())
	s.sessions.count(&e, -1)
	s.size -= sessionSize
	s.sum -= e.digest()
}

// accepts reports whether a Tick continues from the present time, and not too far.
func (s *sessions) accepts(t *Tick) bool {
	return t.From == s.clock && t.At >= t.From && t.At-t.From <= TickMax
}

// applyTick advances the clock, sets deadlines, and ends the sessions that are due: as
// many as tickWorkMax allows, but each as a whole. A Tick that does not advance the clock
// sets none: an earlier one, proposed before the last renewals, could still be applied.
func (s *Store) applyTick(t *Tick) (LeaseResult, error) {
	if !s.sessions.accepts(t) {
		return LeaseResult{}, ErrTick
	}
	s.sessions.clock = t.At
	var begun []session
	if t.At > t.From {
		s.sessions.unset(t.Renewals, func(end ending) bool {
			e, _ := s.sessions.byID.Get(session{id: end.id})
			begun = append(begun, e)
			return len(begun) < tickWorkMax
		})
	}
	for _, e := range begun {
		e.renewal, e.deadline = 0, t.At+e.ttl
		s.setSession(e)
	}
	w := s.newWriter()
	for work := 0; work < tickWorkMax; work++ {
		e, found := s.sessions.byEnd.Min()
		if !found || e.deadline > t.At {
			break
		}
		work += w.endLease(e.id)
	}
	w.commit()
	return LeaseResult{Revision: s.revision}, nil
}
