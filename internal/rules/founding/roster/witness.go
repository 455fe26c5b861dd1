package roster

import (
	"slices"

	"veche/raft"
)

// Millis is a number of milliseconds. As a moment it is above 0, on the clock of one candidate.
type Millis int64

// graceTime is how long a founder leaves to the old leader once the witness answers again.
const graceTime Millis = 3000

// A Cover says until when a member may serve. The zero value covers nothing.
type Cover struct {
	Renewed Millis // when the latest renewal that is known was sent, or earlier
}

// Until returns when the cover ends, given the member's timeout. The rest is a margin for the speed of clocks.
func (c Cover) Until(timeout Millis) Millis {
	if c.Renewed == 0 {
		return 0
	}
	return c.Renewed + timeout/10*9
}

// Wrote records a write of the member's cluster that has succeeded.
func (c *Cover) Wrote(sent Millis) { c.Renewed = max(c.Renewed, sent) }

// Heard records the answer to a request that was sent at the time asked. When the request
// arrived, the other member's latest renewal had some age. It is negative if that renewal came later.
func (c *Cover) Heard(asked, age Millis) {
	const rounding = 2 // of both clocks
	c.Renewed = max(c.Renewed, asked-age-rounding)
}

// Age returns the argument of Heard for a request that has arrived some time ago. The time for which the
// answer was held counts only in part, since the asking member's clock may be slower.
func (c Cover) Age(now, held Millis) Millis { return now - c.Renewed - held/10*9 }

// A Watch measures for how long one version has stood in the witness.
type Watch struct {
	version string
	since   Millis // when the first answer with that version has arrived; 0 before the first read
	resumed Millis // when the first answer after a failure has arrived
	failed  bool
}

// Saw records the answer to a read, and reports whether it has another version than the previous one.
func (w *Watch) Saw(answered Millis, version string) (changed bool) {
	if w.failed {
		w.failed, w.resumed = false, answered
	}
	if changed = version != w.version || w.since == 0; changed {
		w.version, w.since = version, answered
	}
	return changed
}

// Wrote records that this candidate has replaced the version.
func (w *Watch) Wrote() { w.since = 0 }

// Failed records that a request has failed. The leader's may have failed too, and a founding would lose the values.
func (w *Watch) Failed() { w.failed = true }

// Since returns since when the version has stood, or 0.
func (w *Watch) Since() Millis { return w.since }

// Deadline returns from when no member of any cluster has cover, unless the version changes. It is 0 if there is
// no such time. read is the Roster of that version, known the latest one that was not blank, and own the timeout
// of this candidate.
func (w *Watch) Deadline(read, known *Roster, own Millis) Millis {
	timeout := read.Timeout
	switch {
	case !read.Blank():
	case known.Vacant():
		timeout = own
	case known.Timed():
		timeout = max(own, known.Timeout)
	}
	if timeout == 0 || w.since == 0 || w.failed {
		return 0
	}
	if w.resumed == 0 {
		return w.since + timeout
	}
	return max(w.since+timeout, w.resumed+graceTime)
}

// Renew returns what a leader writes to keep its cover while it cannot Record, since it waits for earlier masters
// or a change is under way. A majority must have confirmed it after the read. known is as for Record.
//
// Only a founder that has Cover and has not served yet may refill a blank Roster, since no other leader has written it.
func (r *Roster) Renew(known *Roster, refill bool) (Roster, bool) {
	if r.Epoch != known.Epoch && (!r.Blank() || !refill) {
		return Roster{}, false
	}
	renewed := *known
	renewed.Serial++
	return renewed, true
}

// Pairs reports whether the witness may stand in for the partner of a voter. Each majority has had that voter then,
// so its log has all committed entries.
func (r *Roster) Pairs(self raft.NodeID) bool {
	isSelf := func(v Voter) bool { return v.ID == self }
	needed := func(voters []Voter) bool { return len(voters) <= 2 && slices.ContainsFunc(voters, isSelf) }
	alone := len(r.Voters) < 2 && len(r.Next) < 2
	return r.Timed() && !alone && needed(r.Voters) && (len(r.Next) == 0 || needed(r.Next))
}

// Secede returns the Roster with which one voter of a pair goes on alone, or false unless it Pairs. epoch must be new.
// From before the write until it reads another version, the voter must acknowledge nothing. If the write succeeds,
// the voter elects itself, and so gives each client lease a whole TTL.
func (r *Roster) Secede(self Voter, epoch raft.NodeID) (Roster, bool) {
	if !r.Pairs(self.ID) {
		return Roster{}, false
	}
	next := *r
	next.Epoch, next.Serial, next.Holder = epoch, r.Serial+1, self.Instance.Name
	next.Voters, next.Next = []Voter{self}, nil
	next.Floor, next.Revision = r.Floor+1, max(r.Revision, r.Floor+1) // for Before
	return next, true
}
