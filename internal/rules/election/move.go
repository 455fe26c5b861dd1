package election

// A job may take long to end when its master gives way. The others must count that term for its successor meanwhile,
// or several masters would together give too many terms to one candidate.
//
// So the master of a spread election signals a slow move by writing its key again, every half TTL. A signal
// counts for one TTL only, since a late request to preempt of a candidate that has since been elected looks the same.

// move is what an entry knows of a slow move in its queue.
type move struct {
	signalAt   Time // when its own term signals next
	signalled  bool // the master has, since the last step
	movesUntil Time // for how long that counts; 0 if it does not
}

func (m *move) moving() bool { return m.signalled || m.movesUntil != 0 }

// hearMove records a change of the queue.
func (m *move) hearMove(before, queue []Candidate) {
	if len(before) == 0 || len(queue) == 0 || before[0].Token != queue[0].Token {
		m.signalled, m.movesUntil = false, 0
	} else if queue[0].Version > before[0].Version {
		m.signalled = true
	}
}

// stepMove sends a signal if one is due, and forgets an old one.
func (s *Steward) stepMove(now Time, e *entry) {
	k := &e.key
	if k.signalled {
		k.signalled, k.movesUntil = false, now+s.cfg.TTL
	}
	if k.moving() && s.due(now, k.movesUntil) {
		k.movesUntil = 0
	}
	if e.term.yielding() && e.rank.Spread && !k.preempting && s.due(now, k.signalAt) {
		k.preempting, k.signalAt = true, now+s.cfg.TTL/2
		s.request(Request{Kind: Preempt, Lease: s.lease.id, Election: e.name, Value: e.value, Rank: e.rank,
			Token: e.term.token})
	}
}
