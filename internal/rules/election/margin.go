package election

// A job is told to end at a certain time, which each promise postpones, or for a command each renewal. The margin
// is how far away that time was just then. A pause that had been longer by the margin would have ended the term.
// Margins are only reported, and decide nothing.

// margins is the least margin of all terms since some time.
type margins struct {
	since Time
	least Time // 0 if there was none
}

// postpone records the margin of a term whose job is now to be told to end at another time.
func (s *Steward) postpone(now Time, t *term, to Time) {
	margin, m := t.endsAt-now, &s.margins
	if s.cfg.Local { // no pause ends its terms
		return
	}
	if t.endsAt != 0 && margin <= 0 { // it is too late, and the application is about to say so
		return
	}
	if to > now {
		t.endsAt = max(t.endsAt, to)
	}
	if margin <= 0 {
		return
	}
	if m.least == 0 {
		m.since = now
	}
	falls := margin < m.least // so the term may yet run out
	t.margin, m.least = lesser(t.margin, margin), lesser(m.least, margin)
	if now >= m.since+s.cfg.TTL && !falls {
		s.reportMargin()
	}
}

func (s *Steward) reportMargin() {
	s.notify(Notice{Kind: Measured, Margin: s.margins.least})
	s.margins.least = 0
}

// judge records whether a term that ends has run out, and for want of what. The line stopping does not say so.
func (s *Steward) judge(now Time, t *term) {
	switch late := t.why == Stopping && t.endsAt != 0 && t.endsAt-now < s.cfg.TTL/8; {
	case t.ranOut != "":
		return
	case s.cfg.Command && t.why == Yielded && !t.done && now >= s.KillAt():
		t.ranOut = Lapsed
	case t.stopped || t.clearBy != 0: // it was judged then
		return
	case t.why == Lapsed, late && s.lease.sure-now < s.cfg.TTL/2:
		t.ranOut = Lapsed
	case t.why == Silent, late:
		t.ranOut = Silent
	default:
		return
	}
	t.margin, s.margins.least = 0, 0
}

// postponeCommands is postpone for the terms that get no promises.
func (s *Steward) postponeCommands(now Time) {
	if !s.cfg.Command {
		return
	}
	for _, e := range s.entries.all() {
		if e.leads() {
			s.postpone(now, e.term, s.KillAt()-s.cfg.Grace)
		}
	}
}

// lesser is min for a least value that is 0 at first.
func lesser(least, next Time) Time {
	if least == 0 {
		return next
	}
	return min(least, next)
}
