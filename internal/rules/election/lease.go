package election

import "slices"

// lease is the one lease of a steward, to which all its keys belong.
type lease struct {
	id      int64 // 0 if there is none
	sure    Time  // until when it exists, unless another client revokes it
	renewAt Time
	busy    bool // a grant or renewal is under way
	proven  bool // keys may be put under it; see extend
	answers int  // its acknowledged grant and renewals
	gone    bool // the service has said that it does not exist
}

// extend records an acknowledged grant or renewal. The service counts the TTL from some time after
// the sending; a tenth is left as a margin for the drift between the two clocks.
//
// A lease is likely to lapse if its grant has waited for a leader, or if the service is overloaded. It is
// proven by an answer that comes before the next renewal is due, or by surviving several slower ones.
func (l *lease) extend(now, sent, ttl Time) {
	l.sure, l.renewAt, l.busy = max(l.sure, sent+ttl/10*9), sent+ttl/5, false
	l.answers++
	l.proven = l.proven || now < l.renewAt || l.answers > slowAnswersMax
}

// Sure returns until when the lease certainly exists, or 0 if there is none.
func (s *Steward) Sure() Time { return s.lease.sure }

// KillAt returns when a command must be killed. It leaves time to do so while the lease is sure.
func (s *Steward) KillAt() Time { return s.lease.sure - s.cfg.TTL/20 }

// ending reports whether the lease leaves no time for a job to end.
func (s *Steward) ending(now Time) bool { return s.due(now, s.KillAt()-s.cfg.Grace) }

// checkLease abandons a lease that is gone or no longer sure, with its terms and keys.
func (s *Steward) checkLease(now Time) {
	why := Lapsed
	switch {
	case s.lease.id == 0:
		return
	case s.lease.gone:
		why = Deleted
	case !s.due(now, s.lease.sure):
		return
	}
	s.lapsed = why == Lapsed
	s.notify(Notice{Kind: LeaseLost, Lease: s.lease.id, Why: why})
	for _, e := range s.entries.all() {
		if e.term.holds(s.lease.id) {
			e.term.stop(why)
		}
	}
	s.abandonLease()
}

func (s *Steward) abandonLease() {
	s.former, s.lease = append(s.former, s.lease.id), lease{}
	for _, e := range s.entries.all() {
		s.entries.touch(e).key = key{}
	}
}

// mayRevoke reports whether a closed steward has no term, and no key that it waits to see deleted.
func (s *Steward) mayRevoke() bool {
	if s.Leading() {
		return false
	}
	keys := 0
	for _, e := range s.entries.all() {
		if e.key.token() != 0 || e.key.leaving {
			keys++
		}
	}
	return keys == 0 || keys > removesMax
}

// renewAt returns when the next renewal is due. A master renews twice as often as a candidate that waits,
// since the age of the last renewal counts against the pause that its term survives.
func (s *Steward) renewAt() Time {
	if s.Leading() {
		return s.lease.renewAt - s.cfg.TTL/10
	}
	return s.lease.renewAt
}

// stepLease grants, renews and revokes leases.
func (s *Steward) stepLease(now Time, needed bool) {
	switch l := &s.lease; {
	case l.id != 0 && s.closed && s.mayRevoke():
		s.out.Requests = nil // the revocation deletes the keys
		s.abandonLease()
	case l.busy:
	case l.id == 0 && needed:
		l.busy = true
		s.request(Request{Kind: Grant})
	case l.id != 0 && s.due(now, s.renewAt()):
		l.busy = true
		s.request(Request{Kind: Renew, Lease: l.id})
	}
	s.former = slices.DeleteFunc(s.former, func(id int64) bool {
		if s.holding[id] > 0 {
			return false
		}
		s.leaves++
		s.request(Request{Kind: Revoke, Lease: id})
		return true
	})
}
