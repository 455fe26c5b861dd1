package roster

import "veche/raft"

// How the explorer's candidates use the rule. Each one makes its requests in turn.

// A mistake breaks a condition that the rule puts on its caller.
type mistake string

const (
	listsFirst         mistake = "list before reading"
	asksFirst          mistake = "ask before reading"
	asksBeforeList     mistake = "ask before listing on a blank Roster"
	writesBlindly      mistake = "write without comparing"
	confirmsFirst      mistake = "confirm before reading"
	proposesFirst      mistake = "propose before recording"
	recordsEarly       mistake = "record before the wait has passed"
	promotesUnseated   mistake = "record a voter that has no seat"
	grantsForSuccessor mistake = "grant what a later leader has written"
)

type stage uint8

const (
	idle      stage = iota
	surveying       // it has read the Roster as a founder
	leading         // it has read the Roster as a leader
	confirmed       // by mistake, it has yet to read
	sent            // its write is under way
	applied         // the answer is under way
	recorded        // it may propose
)

// A reply is an Answer, or silence if it is zero.
type reply struct {
	id           id
	seated, used bool
}

// A job is a candidate's way from a read to a write.
type job struct {
	text    text // what it has read, and later what it has sent
	stage   stage
	listed  bool
	list    [podsMax]phase
	replies [podsMax]reply
	term    uint8 // 0 for a founder
	voters  set   // what it wants to propose, or has confirmed before its read
}

// read resolves a claim whose outcome is unknown, and ends a member of another epoch.
func (e *explorer) read(p int) {
	at, epoch := &e.places[p], id(e.texts[e.stored].Epoch)
	switch claims := at.seat != 0 && e.clusterOf(p) == nil; {
	case claims && epoch == at.id:
		e.note("a claim is read back", true)
		e.begin(p, e.stored)
	case claims, at.seat != 0 && epoch != 0 && epoch != at.seat:
		e.pledge(p)
	}
}

func (e *explorer) pledge(p int) {
	e.places[p].seat = 0
	e.places[p].id++
}

func (e *explorer) restart(p int) {
	e.giveUp(p)
	e.pledge(p)
	e.places[p].used = true
}

func (e *explorer) list(p int) {
	e.places[p].listed = true
	for q := range e.places {
		if is := e.places[q].phase; is != deleted && is != forced {
			e.places[p].list[q] = is
		}
	}
}

func (e *explorer) ask(p, q int) {
	at := &e.places[q]
	e.places[p].replies[q] = reply{at.id, at.seat != 0, at.used}
}

// survey returns what a founder has gathered. It is valid until the next call.
func (e *explorer) survey(p int) *Survey {
	at, s := &e.places[p], &e.scratch
	*s = Survey{Roster: e.texts[at.text], Self: at.id.voter().Instance, Pods: s.Pods[:0], Answers: s.Answers[:0]}
	for q, is := range at.list {
		v, r := firstID(q).voter(), at.replies[q]
		pod := Pod{InstanceID: v.Instance, Template: "roster", Marked: true, Ended: is == finished}
		if e.usesDNS(q) {
			pod.Template = "dns"
		}
		if is != unscheduled {
			pod.Addr, pod.Machine = v.Addr, "machine"
		}
		if is != unborn {
			s.Pods = append(s.Pods, pod)
		}
		if q == p {
			r = reply{at.id, at.seat != 0, at.used}
		}
		if r.id != 0 && e.usesDNS(q) {
			s.Foreign = append(s.Foreign, v.Addr)
		} else if r.id != 0 {
			s.Answers = append(s.Answers, Answer{Voter: r.id.voter(), Seated: r.seated, Fresh: !r.used})
		}
	}
	return s
}

// claim sends the Roster of a new cluster, and reports whether the rule allows that.
func (e *explorer) claim(p int) bool {
	at := &e.places[p]
	for q := range e.places {
		if q != p && e.places[q].phase == forced && at.list[q] == unborn && at.replies[q].id == 0 {
			return false // the rule assumes that it answers
		}
	}
	r, ok := e.survey(p).Found(at.id.voter(), shortTTL, 0, e.date())
	for q, is := range at.list {
		other := &e.places[q]
		e.note("a deleted pod answers", !ok && other.phase == forced && is == unborn && at.replies[q].seated)
		e.note("a claim is in the way", !ok && at.text == 0 && at.replies[q].seated && other.stage == applied && other.term == 0)
		e.note("a founding beside a silent member", ok && other.seat != 0 && at.replies[q].id == 0)
		e.note("a founding beside an unscheduled pod", ok && is == unscheduled && at.text == 0)
		e.note("a founding beside a finished pod", ok && is == finished)
	}
	if ok {
		e.note("a founding after a reset", at.text == 0 && e.latest != 0)
		e.note("a founding after DNS", e.founded > 0 && e.usesDNS(e.clusters[e.founded-1].epoch.pod()))
		e.note("a later founding does not wait", r.Wait == 0 && e.founded > 0)
		at.seat, at.job = at.id, job{stage: sent, text: e.text(r)}
	}
	return ok
}

// learn tells a leader of a Roster that it has read or written.
func (e *explorer) learn(c *cluster, t text) {
	if r := &e.texts[t]; id(r.Epoch) == c.epoch {
		c.known, c.ttl = t, max(c.ttl, uint8(r.TTL))
	}
}

func (c *cluster) state(next set, ttl Seconds) Cluster {
	return Cluster{Term: raft.Term(c.term), Voters: c.now.voters(), Next: next.voters(), TTL: ttl, Revision: int64(c.revision)}
}

// record sends what a majority has just confirmed.
func (e *explorer) record(p int, c *cluster, next set, ttl Seconds) {
	at, state := &e.places[p], c.state(next, ttl)
	read := &e.texts[at.text]
	at.job = job{term: c.term, voters: next}
	if read.Records(state) {
		at.done()
	} else if r, ok := read.Record(&e.texts[c.known], state); ok {
		e.note("a leader writes a blank Roster again", read.Blank())
		e.note("a later revision is recorded", r.Revision-r.Floor > revisionMargin)
		at.stage, at.text = sent, e.text(r)
	} else {
		at.job = job{}
	}
}

func (j *job) done() {
	if j.stage, j.text = recorded, 0; j.voters == (set{}) {
		*j = job{}
	}
}

func (e *explorer) apply(p int) {
	at, c := &e.places[p], e.clusterOf(p)
	e.note("a deposed leader writes", c != nil && at.term < c.term)
	at.stage = applied
	e.store(at.text)
}

// hear tells a candidate that its write has succeeded.
func (e *explorer) hear(p int) {
	at := &e.places[p]
	if c := e.clusterOf(p); at.term == 0 {
		e.begin(p, at.text)
	} else if c != nil && c.term == at.term {
		e.learn(c, at.text)
	}
	at.done()
}

// giveUp ends a job, whose write may still be applied.
func (e *explorer) giveUp(p int) {
	at := &e.places[p]
	if at.stage == sent {
		at.late = at.text
	}
	at.job = job{}
}

// stop ends a steward cleanly. If it is drained, its cluster's terms have ended before.
func (e *explorer) stop(p int, c *cluster, drained bool) {
	self, revision := e.places[p].id, int64(0)
	if e.restart(p); drained {
		c.holders, revision = 0, int64(c.revision)
	}
	if r, ok := e.texts[e.stored].Close(raft.NodeID(self), drained, revision); ok {
		e.places[p].late = e.text(r)
	}
}
