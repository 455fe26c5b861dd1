package election

import "cmp"

// promised is the latest promise that has bound all terms.
type promised struct {
	at, sure, until Time    // when it was given, until when the lease was sure then, and its end
	unbound         []*term // have begun since the latest ask
}

// Ask binds the steward for all terms that are not stopped, and returns the milliseconds for which
// the application may take them for valid. The rest is a margin for the drift between their clocks.
//
// An application asks after each election. If it has many, most of those asks get the rest of the promise before,
// which is nearly as long, and has to bind only the new terms.
func (s *Steward) Ask(now Time) (ms int64) {
	s.asked = now
	promise := s.promise(now)
	p, terms := &s.promised, s.promised.unbound
	if s.entries.len() > few && p.sure == s.lease.sure && now < p.at+s.cfg.AskEvery()/2 {
		promise = max(0, p.until-now)
	} else {
		p.at, p.sure, p.until, terms = now, s.lease.sure, now+promise, terms[:0]
		for _, e := range s.entries.all() {
			terms = append(terms, e.term)
		}
	}
	valid := promise / 10 * 9
	for _, t := range terms {
		if t != nil && !t.stopped {
			t.boundBefore = cmp.Or(t.bound, now+promise)
			t.bound = max(t.bound, now+promise)
			s.postpone(now, t, now+valid-s.cfg.Grace)
		}
	}
	clear(terms)
	p.unbound = terms[:0]
	return int64(valid / Millisecond)
}

// promise returns nearly all the time for which the lease is sure. An overdue application ends itself after
// 36/35 of a promise. A long promise is shortened so that this is never more than TTL/70 after that time.
func (s *Steward) promise(now Time) Time {
	left := min(max(0, s.lease.sure-now), localPromise)
	return left - max(0, left-s.cfg.TTL/2)/36
}

// Killed precedes Died if SIGKILL has ended an application with EndsByTimer. Its timer can come before the end of a
// promise, since it counts from the sending of the ask, and a frozen application reads no answer. So a job counts as
// overdue if the promise before the latest one has about run out.
func (s *Steward) Killed(now Time) {
	for _, e := range s.entries.all() {
		t := e.term
		if t == nil || t.done || t.bound == 0 || now < t.boundBefore-s.cfg.AskEvery() {
			continue
		}
		t.bound = min(t.bound, now)
		if t.why == "" || (t.why == Closed && t.paused) { // its death has closed the pipe
			t.ranOut, t.margin = Silent, 0
		}
	}
}
