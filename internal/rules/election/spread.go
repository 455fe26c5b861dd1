package election

// loads is how many spread elections of each set a lease leads, among those in which a steward takes part.
// The steward's own figure is thus exact, and no other is too high.
type loads map[share]int

// A share is the part of a set that one lease leads. The elections without a set have one together.
type share struct {
	set   string
	lease int64
}

// Group makes an election one of a set, which is spread apart from all other elections. An empty set undoes that.
func (s *Steward) Group(name, set string) {
	if delete(s.sets, name); set != "" {
		s.sets[name] = set
	}
}

// shareOf returns the share of the candidate at a place in an entry's queue.
func (s *Steward) shareOf(e *entry, place int) share {
	return share{s.sets[e.name], e.queue[place].Lease}
}

// uneven reports whether moving a term of a share to another lease makes their loads more alike.
func (l loads) uneven(from share, to int64) bool { return l[from] >= l[share{from.set, to}]+2 }

// loads counts a term that is being given up for its successor.
func (s *Steward) loads() loads {
	l := loads{}
	for _, e := range s.entries.all() {
		if !e.rank.Spread || len(e.queue) == 0 {
			continue
		}
		leader, own := 0, e.queue[0].Lease == s.lease.id
		if len(e.queue) > 1 && ((own && !e.leads() && !e.waits()) || (!own && e.key.moving())) {
			leader = 1
		}
		l[s.shareOf(e, leader)]++
	}
	return l
}

// leads reports whether an entry has a term that is not to end.
func (e *entry) leads() bool { return e.term != nil && e.term.why == "" && !e.term.yielding() }

// claim is a steward's attempt to take over a term of a busier one. It makes one at a time.
type claim struct {
	since Time // when the loads became uneven; 0 while they are not
	entry *entry
	from  int64 // the token of the master
	until Time  // when it gives up
}

// lasting reports whether the loads have been uneven for half a TTL. They are so for a moment whenever
// an application enters or leaves its elections one by one.
func (s *Steward) lasting(now Time, uneven bool) bool {
	if !uneven {
		s.claim.since = 0
	} else if s.claim.since == 0 {
		s.claim.since = now
	}
	return uneven && s.due(now, s.claim.since+s.cfg.TTL/2)
}

func (s *Steward) beginClaim(now Time, e *entry) {
	s.claim.entry, s.claim.from, s.claim.until = e, e.queue[0].Token, now+s.cfg.TTL/2
}

// pursueClaim asks to preempt for the claim, and reports whether that is still open.
func (s *Steward) pursueClaim(now Time) bool {
	c := &s.claim
	if e := c.entry; e == nil || e.key.ground != byLoad || !e.waits() || e.queue[0].Token != c.from ||
		e.key.moving() || s.due(now, c.until) {
		c.entry = nil
		return false
	}
	s.preempt(now, c.entry)
	return true
}

// stepSpread claims a term of the busiest steward, if that has at least two more than this one.
// Each such move lowers the sum of the squares of the loads, so the moves come to an end.
func (s *Steward) stepSpread(now Time, spreads bool) {
	if !spreads {
		s.claim = claim{}
		return
	}
	if s.pursueClaim(now) {
		return
	}
	var best *entry
	l, uneven, all := s.loads(), false, s.entries.all()
	for i := range all { // stewards begin at different entries, so that they seldom claim the same one
		switch e := all[(uint64(i)+uint64(s.lease.id))%uint64(len(all))]; {
		case e.key.ground != byLoad || !e.waits() || e.key.moving():
		case !l.uneven(s.shareOf(e, 0), s.lease.id):
			e.key.pause, e.key.next = 0, 0
		default:
			if uneven = true; s.due(now, e.key.next) && (best == nil || l[s.shareOf(e, 0)] > l[s.shareOf(best, 0)]) {
				best = e
			}
		}
	}
	if s.lasting(now, uneven) && best != nil {
		s.beginClaim(now, best)
		s.pursueClaim(now)
	}
}
