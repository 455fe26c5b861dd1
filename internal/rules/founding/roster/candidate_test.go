package roster

import "veche/raft"

// How the candidates use the rule.

// A mistake breaks a condition that the rule puts on its caller.
type mistake string

const (
	coversFromAnswer   mistake = "count the cover from the answer"
	watchesFromSending mistake = "count the timeout from the request"
	servesAtOnce       mistake = "serve without the Wait"
	skipsFence         mistake = "acknowledge during a secession"
	addsUnrecorded     mistake = "add a member before its timeout is recorded"
	addsUnwritten      mistake = "add a member without a write"
	forgetsSilent      mistake = "leave out the timeout of a silent member"
	servesRemoved      mistake = "serve a member that was removed"
	votesUnrecorded    mistake = "change the voters before that is recorded"
)

// unseat ends a candidate's member, and gives it a new id.
func (e *explorer) unseat(p int) {
	at := &e.pods[p]
	at.id, at.seat, at.fence, at.claims, at.change = at.id+1, 0, 0, false, change{}
}

// read reads the Roster, and returns it.
func (e *explorer) read(p int) *Roster {
	at, r, answered := &e.pods[p], &e.texts[e.stored], present
	if e.mistake == watchesFromSending {
		answered -= fastTick
	}
	e.note("a claim is read back", at.claims && id(r.Epoch) == at.id)
	e.note("a secession is read back", at.fence != 0 && id(r.Epoch) == at.fence)
	if e.know(p, e.stored); at.watch.Saw(answered, thisVersion) {
		e.note("a fence is lifted", at.fence != 0)
		at.fence = 0
	}
	return r
}

// know takes a Roster that was read or written, and the seat that it gives or takes.
func (e *explorer) know(p int, t text) {
	at, r := &e.pods[p], &e.texts[t]
	replaced := !r.Blank() && r.Epoch != e.texts[at.known].Epoch
	switch {
	case at.fence != 0 && id(r.Epoch) == at.fence:
		e.leadAlone(p)
		replaced = false
	case at.claims && id(r.Epoch) == at.id:
		floor := int32(r.Floor)
		e.begin(p, leadership{
			epoch: at.id, floor: floor + 1, revision: floor + revisionMargin/2,
			waits: r.Wait != 0 && e.mistake != servesAtOnce,
		})
	case at.claims, replaced && at.seat != 0:
		e.unseat(p)
	}
	if replaced {
		at.cover = Cover{}
	}
	if !r.Blank() {
		at.known, at.used = t, true
	}
}

// begin makes a candidate the only member of a new cluster.
func (e *explorer) begin(p int, c leadership) {
	at := &e.pods[p]
	c.members[p], c.now[p] = at.id, at.id
	at.seat, at.fence, at.claims = c.epoch, 0, false
	e.leaderships[e.begun] = c
	e.begun++
}

// leadAlone lets the winner of a secession go on with its log. It gives the term of the old cluster a whole TTL.
func (e *explorer) leadAlone(p int) {
	old := e.leadershipOf(p)
	others := func(q int) bool { return q != p }
	e.must(!isMajority(old.now, others) && !isMajority(old.next, others), entryLost)
	e.note("a secession during a change", old.next != trio{})
	e.note("a secession", true)
	c := leadership{epoch: e.pods[p].fence, floor: old.floor, revision: old.revision, served: true, promised: old.promised}
	old.promised = false
	e.begin(p, c)
}

// A view says what a founder learns in a Survey.
type view struct {
	answers uint8 // a bit for each pod
	listed  bool
}

// claim reads the Roster and pledges the candidate. It reports whether that then sends the Roster of a new cluster.
func (e *explorer) claim(p int, v view) bool {
	at, r := &e.pods[p], e.read(p)
	e.unseat(p)
	known := &e.texts[at.known]
	deadline := at.watch.Deadline(r, known, e.timeout(p))
	s := Survey{Roster: *r, Self: at.id.voter().Instance, Pods: e.pooled.Pods[:0], Answers: e.pooled.Answers[:0]}
	s.Timeout, s.TTL = e.timeout(p), max(known.TTL, known.Wait)
	s.Expired, s.Unlisted = deadline != 0 && present >= deadline, !v.listed
	silent := false
	for q := range e.pods {
		other := &e.pods[q]
		if other.phase == running && v.listed {
			s.Pods = append(s.Pods, Pod{InstanceID: other.id.voter().Instance, Machine: "m", Template: "t", Marked: true})
		}
		if other.runs() && (q == p || v.answers&(1<<q) != 0) {
			s.Answers = append(s.Answers, Answer{
				Voter: other.id.voter(), Seated: other.seat != 0 || other.claims, Fresh: !other.used,
				Timeout: e.timeout(q),
			})
		}
		silent = silent || other.seat != 0 && v.answers&(1<<q) == 0
	}
	e.pooled = s
	next, ok := s.Found(at.id.voter(), shortTTL, 0, e.date())
	if ok {
		e.note("a member is outwaited", s.Expired && silent)
		e.note("a blank Roster is outwaited", s.Expired && silent && r.Blank())
		e.note("a long timeout is outwaited", s.Expired && r.Timeout > s.Timeout)
		e.note("a founding on evidence", !s.Expired)
		e.note("a founding beside a silent member", silent)
		e.note("a founding without a Wait", next.Wait == 0)
		at.claims, at.text = true, e.text(next)
	}
	return ok
}

// date returns the date of a founding. Clocks run backwards unless the Roster may be erased.
func (e *explorer) date() int64 {
	if e.days++; e.events.resets == 0 {
		return day - int64(e.days)
	}
	return day * int64(e.days)
}

// secede reads the Roster, and reports whether the candidate then asks the witness to stand in for its partner.
func (e *explorer) secede(p int) bool {
	at, r := &e.pods[p], e.read(p)
	if at.seat == 0 || !r.Pairs(raft.NodeID(at.id)) {
		return false
	}
	if at.fence == 0 {
		e.days++
		at.fence = 0x80 + id(e.days)
	}
	next, ok := r.Secede(at.id.voter(), raft.NodeID(at.fence))
	at.text = e.text(next)
	return ok
}

// confirm reads the Roster, and returns the candidate's cluster if a majority then confirms it as the leader.
func (e *explorer) confirm(p int) *leadership {
	e.read(p)
	at, c := &e.pods[p], e.leadershipOf(p)
	if c == nil || c.now[p] != at.id && c.next[p] != at.id || !e.acts(p, c) || !e.lives(c) {
		return nil
	}
	for q := range e.pods {
		if q != p && e.pods[q].seat == c.epoch {
			e.pods[q].change = change{} // its term is over
		}
	}
	if c.writer != at.id {
		c.writer = 0
	}
	return c
}

// entry returns what a leader has to record for a change. The other members may all be silent.
func (e *explorer) entry(p int, c *leadership, next change, silent bool) Cluster {
	timeout := e.timeout(p)
	for q := range c.members {
		switch {
		case q == p:
		case c.members[q] == 0 && (next.members[q] == 0 || e.mistake == addsUnrecorded):
		case !silent || c.members[q] == 0:
			timeout = max(timeout, e.timeout(q))
		case e.mistake != forgetsSilent:
			timeout = max(timeout, e.texts[e.pods[p].known].Timeout)
		}
	}
	if e.mistake == votesUnrecorded {
		next.voters = trio{}
	}
	return Cluster{
		Term: 1, Voters: c.now.voters(), Next: next.voters.voters(), TTL: shortTTL, Revision: int64(c.floor),
		Timeout: timeout, Uncovered: !e.covered(p),
	}
}

// record reports whether a leader that was just confirmed sends a Roster.
func (e *explorer) record(p int, c *leadership, next change, silent bool) (ok bool) {
	at, r := &e.pods[p], &e.texts[e.stored]
	known := &e.texts[at.known]
	var written Roster
	if !c.waits && c.next == (trio{}) {
		written, ok = r.Record(known, e.entry(p, c, next, silent))
	} else if (!r.Blank() || e.covered(p)) && next == (change{}) {
		written, ok = r.Renew(known, c.waits)
		e.note("a founder renews", ok && c.waits)
		e.note("a renewal during a change", ok && !c.waits)
	}
	if ok {
		e.note("a leader writes a blank Roster again", r.Blank())
		e.note("the timeout falls", written.Timeout < r.Timeout)
		at.text, at.change = e.text(written), next
	}
	return ok
}

// propose begins a change of the voters, or changes the learners.
func (e *explorer) propose(c *leadership, next change) {
	if c.next = next.voters; next.members == (trio{}) {
		return
	}
	for q, was := range c.members {
		switch at := &e.pods[q]; {
		case was == 0 && next.members[q] == at.id && at.seat == 0 && id(e.texts[at.known].Epoch) == c.epoch:
			at.seat = c.epoch
		case was == at.id && next.members[q] == 0 && at.seat == c.epoch && e.mistake != servesRemoved:
			e.unseat(q)
		}
	}
	c.members = next.members
}

// apply lets the witness apply a candidate's write.
func (e *explorer) apply(p int) {
	e.pods[p].sent = present
	e.store(e.pods[p].text)
}

// hear tells a candidate that its write has succeeded.
func (e *explorer) hear(p int) {
	at := &e.pods[p]
	q := at.request
	e.note("an answer comes after the cover has ended", q.sent == longAgo)
	if at.request = (request{}); e.mistake == coversFromAnswer {
		q.sent = present
	}
	if e.know(p, q.text); q.sent != longAgo {
		at.cover.Wrote(q.sent)
	}
	if c := e.leadershipOf(p); c != nil && q.change != (change{}) {
		e.propose(c, q.change)
	} else if c != nil && e.mistake == addsUnwritten {
		c.writer = at.id
	}
}

// giveUp ends a candidate's wait for its write.
func (e *explorer) giveUp(p int) {
	at := &e.pods[p]
	if at.sent == 0 && at.text != 0 {
		at.late = at.text
	}
	at.request = request{}
}

// inherit passes the cover of one candidate to another, by an answer that was held for some ticks.
func (e *explorer) inherit(p, from int, ticks uint8) bool {
	at, other := &e.pods[p], &e.pods[from]
	if other.cover.Renewed == 0 || e.texts[at.known].Epoch != e.texts[other.known].Epoch {
		return false
	}
	before := at.cover
	at.cover.Heard(present-Millis(ticks)*slowTick, other.cover.Age(present, Millis(ticks)*fastTick))
	at.cover.Renewed = (at.cover.Renewed + 199) / 200 * 200 // or each exchange would give a new state
	e.note("a held answer gives cover", ticks > 0 && at.cover != before)
	return at.cover != before
}

// close stops a last voter, and reports whether it sends a closed Roster. idle says that it has ended all terms.
func (e *explorer) close(p int, idle bool) bool {
	at, c := &e.pods[p], e.leadershipOf(p)
	known := &e.texts[at.known]
	if c == nil || len(known.Voters) != 1 || len(known.Next) != 0 || id(known.Voters[0].ID) != at.id {
		return false
	}
	closed, ok := e.texts[e.stored].Close(raft.NodeID(at.id), idle, int64(c.revision))
	c.promised = c.promised && !idle
	if e.restart(p); ok {
		e.pods[p].late = e.text(closed)
	}
	return ok
}
