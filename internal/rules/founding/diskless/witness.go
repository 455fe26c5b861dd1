package diskless

import (
	"cmp"

	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// witness is the state of a candidate with a timeout, whose cluster holds its Roster like a lease.
type witness struct {
	cover   roster.Cover
	watch   roster.Watch
	sent    Time // of the latest request
	readAt  Time // when the latest read that has succeeded was sent
	changed bool // that read has shown a new version
	stale   bool // a Status has shown that the Roster has changed since

	unanswered Time // since when no read has succeeded, or 0
	unwritten  Time // since when the writes of this version have failed, or 0
	revivals   int  // counts the renewals that have followed a gap

	applied    raft.Index
	progressed Time        // when its member has last applied an entry, or had none to apply
	tested     Time        // when a test of its disk has last succeeded
	served     Time        // when a leader has last said that it renews
	retryAt    Time        // it makes no survey after the deadline before then
	seatless   CandidateID // its first id since it has last had a Seat
	rival      string      // another program that holds the Lease, or ""
	rivalFor   Time        // the duration that it has written there, or 0
	copied     bool        // the Roster that is being read may have been written to another witness
	pods       int         // in the latest list

	unfit    bool   // the health check of its job fails
	master   bool   // its steward holds a term
	masterAt string // the address of another member whose steward does
	pair     pair
}

// witnessed reports whether the candidate has a timeout.
func (n *Node) witnessed() bool { return n.Pod != nil && n.Pod.Timeout != 0 }

// timed reports whether the candidate has a timeout, and knows of no member that lacks one.
func (n *Node) timed() bool {
	known := &n.desk.known
	return n.witnessed() && (known.Timeout != 0 || known.Blank() || known.Closed)
}

// CoveredUntil returns until when the member of the present Seat may serve, if the candidate has a timeout.
func (n *Node) CoveredUntil() Time { return n.witness.cover.Until(n.Pod.Timeout) }

// Sends records that a request to the witness is about to be sent.
func (n *Node) Sends(now Time, read bool) {
	w := &n.witness
	if w.sent = now; read {
		w.unanswered = cmp.Or(w.unanswered, now)
	}
}

// Steward records whether the candidate's steward holds a term, and whether the health check of its job fails.
func (n *Node) Steward(master, unfit bool) { n.witness.master, n.witness.unfit = master, unfit }

// Rival records the holder of the witness if that is no cluster of candidates, and otherwise "".
// Its Roster is blank then. lasts is how long that holder asks others to wait after each renewal.
func (n *Node) Rival(holder string, lasts Time) { n.witness.rival, n.witness.rivalFor = holder, lasts }

// Copied records whether the Roster of the next Read may have been written to another witness, such as that of
// production before it was copied for staging. The candidate keeps away from that cluster until it renews this witness.
func (n *Node) Copied(copied bool) { n.witness.copied = copied }

// Tested records that a file was synced to the candidate's disk at some time.
func (n *Node) Tested(at Time) { n.witness.tested = at }

// saw records the version that a read has returned.
func (w *witness) saw(now Time, version string) {
	w.readAt, w.unanswered, w.stale = w.sent, 0, false
	if w.changed = w.watch.Saw(now, version); w.changed {
		w.unwritten = 0
	}
}

// wrote records that the latest request was a write, and has succeeded.
func (w *witness) wrote() {
	if w.sent-w.cover.Renewed > renewEvery+lateAfter {
		w.revivals++
	}
	w.cover.Wrote(w.sent)
	w.watch.Wrote()
	w.unwritten = 0
}

// WritesFail reports whether a write has failed, and the Roster has not changed since.
func (n *Node) WritesFail() bool { return n.witness.unwritten != 0 }

// Inherit records the cover in the answer to a Status that was made at the time asked.
func (n *Node) Inherit(asked Time, c *Status) {
	if p := c.Pod; n.witnessed() && p != nil && p.RenewalAge != nil && p.Epoch == n.desk.known.Epoch {
		n.witness.cover.Heard(asked, *p.RenewalAge)
	}
}

// renewalAge returns PodStatus.RenewalAge for an answer that was held for some time.
func (n *Node) renewalAge(now, held Time) *Time {
	if !n.witnessed() || n.witness.cover.Renewed == 0 {
		return nil
	}
	return new(n.witness.cover.Age(now, held))
}

// Held corrects an answer that was held for some time, so that the other candidate loses little cover.
func (n *Node) Held(now, held Time, answer *Status) {
	if answer.Pod != nil {
		answer.Pod.RenewalAge = n.renewalAge(now, held)
	}
}

// lags reports whether the candidate of a Status has missed more than one renewal.
func (n *Node) lags(now Time, p *PodStatus) bool {
	own := n.renewalAge(now, 0)
	return own != nil && p.Timeout != 0 && (p.RenewalAge == nil || *p.RenewalAge-*own > renewEvery+lateAfter)
}

// hearWitness records the PodStatus of a candidate of any cluster.
func (n *Node) hearWitness(now Time, c *Status) {
	w, p, known := &n.witness, c.Pod, &n.desk.known
	switch {
	case p.Epoch != known.Epoch:
		w.stale = w.stale || p.Epoch != 0 && !n.leads(now)
		return
	case p.Renews:
		w.served, w.stale = now, w.stale || known.Timeout == 0
	}
	if _, member := n.view.Config.Member(p.ID); member && p.Master {
		w.masterAt = c.Addr
	} else if c.Addr == w.masterAt {
		w.masterAt = ""
	}
}

// observeWitness records whether the member makes progress.
func (n *Node) observeWitness(now Time) {
	w, m := &n.witness, &n.member
	if m.Applied != w.applied || m.Applied >= m.LastIndex {
		w.applied, w.progressed = m.Applied, now
	}
	if n.renews(now) {
		w.served = now
	}
	if m.Role == raft.Leader && m.Term > w.pair.term && len(m.Config.Members) == 1 {
		w.pair.won = false
	}
}

// serves reports whether the candidate leads a cluster that is of use. Any other must make way for a successor.
func (n *Node) serves(now Time) bool {
	w, m := &n.witness, &n.member
	_, runs := n.Duty(now)
	switch {
	case !runs || m.Role != raft.Leader || !m.Confirmed:
		return false
	case !m.Opened:
		return now < n.begun+openMax
	}
	mastered := w.master
	for _, r := range n.office.reports {
		mastered = mastered || r.Pod != nil && r.Pod.Master && now-r.last <= servedFor
	}
	return now-w.progressed <= stallMax || mastered
}

// holds reports whether the candidate is a leader that may write a Roster with a timeout. Any write renews that.
func (n *Node) holds(now Time) bool {
	d := &n.desk
	return n.witnessed() && d.known.Timeout != 0 && n.serves(now) && (!d.read.Blank() || now < n.CoveredUntil())
}

// renews reports whether the candidate is a leader that writes the Roster every second, or tries to and can read it.
func (n *Node) renews(now Time) bool {
	w := &n.witness
	return n.holds(now) && (w.unanswered == 0 || now-w.unanswered <= lateAfter)
}

// renewalDue reports whether the candidate is a leader that is to renew the Roster now.
// One that is alone and cannot be the master does not, since a candidate that can may be unable to reach it.
func (n *Node) renewalDue(now Time) bool {
	unfit := (n.witness.unfit || n.ailment != "") && !n.witness.master
	idle := (n.wish == Leave || unfit) && len(n.office.reports) == 0
	useless := idle && len(n.member.Config.Members) == 1
	return n.holds(now) && !useless && now-n.witness.cover.Renewed >= renewEvery
}

// timeoutOf returns the longest timeout of the members of some configurations.
// The Roster has covered each member since before it was added, so it stands in for one that is silent.
func (n *Node) timeoutOf(configs ...*raft.Configuration) Time {
	longest := n.Pod.Timeout
	for _, c := range configs {
		for _, m := range c.Members {
			if r := n.office.reports[CandidateID(m.ID)]; r != nil && r.Pod != nil {
				longest = roster.Longest(longest, r.Pod.Timeout)
			} else if m.ID != n.member.Self {
				longest = roster.Longest(longest, n.desk.known.Timeout)
			}
		}
	}
	return longest
}

// cutOffSince returns since when the leader has been unable to renew, or 0.
func (n *Node) cutOffSince(now Time) Time {
	w := &n.witness
	if w.unwritten != 0 && now-max(w.unwritten, n.office.since) > writesFailMax {
		return w.unwritten
	}
	return w.unanswered
}
