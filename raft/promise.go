package raft

// A promise outlives the timing and the process that gave it. lease.go tells how a leader
// relies on promises; these rules make a voter keep them:
//
//  1. Each promise has its own length, the election timeout in force when it is given. The
//     voter records when the longest one ends, and until then neither votes nor campaigns,
//     however short its timeout has become.
//  2. The disk holds a bound on what remains of all promises. A reply promises no more than
//     the bound that is durable when the reply leaves.
//  3. The bound is lowered only when no promise has more than the new bound left.
//  4. After a start, whatever the settings are now, the voter acts as if it had just promised
//     the bound. A disk that has lost the bound returns one that is no shorter.
//
// A promise ends earlier only by the proven death of the leader's process, or because that
// leader asks for the election. Once the voter follows the leader of a later term, its earlier
// promises no longer support a lease, so the death of that leader ends them as well.

// promises is what a voter has promised, and what its disk knows of that.
type promises struct {
	until   Time     // when the last promise ends
	bound   Duration // the bound in the latest write
	durable Duration // the bound before that write, until it is confirmed
	seq     Seq      // of that write, or 0 once it is confirmed
}

// restorePromises applies rule 4 to the bound on the disk.
func (c *Core) restorePromises(bound Duration) {
	c.promised = promises{until: c.now, bound: bound, durable: bound}
	if c.makesPromises() { // a program that stores no bound may have run last
		bound = max(bound, c.cfg.ElectionMin)
	}
	if bound > 0 && c.hard.Term > 0 {
		c.promised.until = c.now + Time(bound)
	}
}

// makesPromises reports whether this server promises its leader to vote for no other, unless
// the leader's process dies.
func (c *Core) makesPromises() bool { return c.cfg.LeaseReads || c.cfg.NoFastDetection }

// keepsPromise reports whether this server must refuse its vote because of a leader that it
// has answered, even in a later term whose leader it does not know.
func (c *Core) keepsPromise() bool { return c.now < c.promised.until }

// promiseIn returns the field of a reply that holds its promise, or nil.
func promiseIn(m *Message) *Duration {
	switch m.Kind {
	case KindAppendReply:
		return &m.AppendReply.Promise
	case KindHeartbeatReply:
		return &m.HeartbeatReply.Promise
	}
	return nil
}

// addPromise adds a promise to a reply to the leader. It begins when the leader's latest
// message arrived.
func (c *Core) addPromise(m *Message) {
	if p := promiseIn(m); p != nil && m.To == c.leader && c.makesPromises() && c.hard.Standing == Admitted {
		*p = c.electionMin()
		c.promised.until = max(c.promised.until, c.heard.at+Time(*p))
	}
}

// limitPromise applies rule 2 to a reply that is about to leave.
func (c *Core) limitPromise(m *Message) {
	if p := promiseIn(m); p != nil {
		*p = min(*p, c.promised.bound, c.promised.durable)
	}
}

// boundToWrite returns the bound that the disk should hold, and whether it is to be written
// now. One bound is written at a time. A leader gives no promises, so it only lowers its bound.
func (c *Core) boundToWrite() (Duration, bool) {
	p, want := &c.promised, Duration(0)
	if c.makesPromises() {
		want = c.waitMin()
	}
	return want, want != p.bound && p.seq == 0 && c.hard.Term > 0 && (c.role != Leader || want < p.bound) &&
		(want > p.bound || p.until <= c.now+Time(want))
}

// confirm notes that the writes up to seq are durable.
func (p *promises) confirm(seq Seq) {
	if seq >= p.seq {
		p.durable, p.seq = p.bound, 0
	}
}
