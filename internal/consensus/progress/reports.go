package progress

import (
	"slices"

	"veche/raft"
)

// exchange is what a Monitor has sent to the other members and heard from them. Its times are those of Monitor.now.
type exchange struct {
	peers []*peer
	send  []raft.Message // reused

	askBase      uint64 // the asks of this process are above it
	ask          uint64 // its latest, or 0
	doubt        uint64 // its first since work began to wait, or 0 if none waits
	proven       uint64 // its latest that a majority of other members has passed
	askedAt      raft.Duration
	test, tested uint64 // of its own disk
	probeAt      raft.Duration
	probing      bool // at the latest look
}

// A peer is another member.
type peer struct {
	id          raft.NodeID
	boot        raft.Boot
	term        raft.Term
	report      raft.Progress
	heardUntil  raft.Duration // then it is silent
	probedUntil raft.Duration // then its latest probe is too old
	arrived     uint64        // Facts.Arriving when that last counted as a probe, or when the probes began
	trip        trip

	diskTest DiskTest // its ask that is being served, and the test for it
	passed   uint64   // its latest ask that was served
	sent     raft.Progress
	sentAt   raft.Duration
	owed     bool // it needs a report at once
	fed      bool // since its latest report
}

// reports reports whether this member and another can exchange reports.
func reports(f *Facts, id raft.NodeID) bool {
	m, _ := f.Config.Member(id)
	return f.Reports && m.Level >= raft.LevelProgress
}

// follow keeps one peer for each other member.
func (j *Monitor) follow(c *raft.Configuration) {
	j.peers = slices.DeleteFunc(j.peers, func(p *peer) bool {
		_, member := c.Member(p.id)
		return !member
	})
	for _, m := range c.Members {
		if m.ID != j.self && j.peer(m.ID) == nil {
			j.peers = append(j.peers, &peer{id: m.ID, owed: true})
		}
	}
}

func (j *Monitor) peer(id raft.NodeID) *peer {
	if k := slices.IndexFunc(j.peers, func(p *peer) bool { return p.id == id }); k >= 0 {
		return j.peers[k]
	}
	return nil
}

// heard returns another member, or nil if it is silent.
func (j *Monitor) heard(id raft.NodeID) *peer {
	if p := j.peer(id); p != nil && j.now < p.heardUntil {
		return p
	}
	return nil
}

func (j *Monitor) probed(p *peer) bool { return j.now < p.probedUntil }

// probedBy reports whether the probes of a member arrive at p, which may be nil.
func (p *peer) probedBy(id raft.NodeID) bool { return p != nil && slices.Contains(p.report.Probed, id) }

// finding returns what a member says of itself. p may be nil. A cause of a later release counts as Behind.
func (p *peer) finding() Finding {
	if p == nil {
		return Finding{}
	}
	cause := Cause(p.report.Cause)
	if cause > Slow {
		cause = Behind
	}
	return Finding{p.id, cause, p.report.Waited}
}

// Hear takes a message of raft.KindProgress or raft.KindProbe.
func (j *Monitor) Hear(m *raft.Message) {
	p := j.peer(m.From)
	switch {
	case p == nil:
	case m.Kind == raft.KindProbe:
		p.probedUntil = j.now + j.timeout*3/4
		j.hearEcho(p, m.Value)
	case m.Progress != nil:
		r := m.Progress
		p.fed = false
		p.owed = p.owed || p.boot != m.Boot || j.heard(p.id) == nil
		j.urgent = j.urgent || p.owed || urgentNews(&p.report, r)
		p.boot, p.term, p.report, p.heardUntil = m.Boot, m.Term, *r, j.now+repeatEvery+j.timeout*3/4
	}
}

// noteArrivals takes a part of any large message for a probe. On a link that is full, the entries crowd the probes out.
// It does so only while all send probes, since the leader would otherwise seem to be the only one that reaches a majority.
func (j *Monitor) noteArrivals(f *Facts) {
	began := !j.probing
	if j.probing = f.Arriving != nil && (j.wantsProbes(f) || j.othersWantProbes()); !j.probing {
		return
	}
	for _, p := range j.peers {
		switch arrived := f.Arriving(p.id); {
		case began || arrived < p.arrived:
			p.arrived = arrived
		case arrived >= p.arrived+probeBytes:
			p.arrived, p.probedUntil = arrived, j.now+j.timeout*3/4
		}
	}
}

// Gone notes that a process of a member has closed its connections.
func (j *Monitor) Gone(id raft.NodeID, boot raft.Boot) {
	if p := j.peer(id); p != nil && p.boot == boot {
		p.heardUntil, j.urgent = 0, true
	}
}

// urgentNews reports whether two reports differ in something that a decision waits for.
func urgentNews(a, b *raft.Progress) bool {
	return a.Cause != b.Cause || a.Ask != b.Ask || a.Passed != b.Passed || a.Blocked != b.Blocked || a.Paused != b.Paused ||
		(a.Last == 0) != (b.Last == 0) || a.WantsProbes != b.WantsProbes || !slices.Equal(a.Probed, b.Probed)
}

// messages returns the reports and probes that are due.
func (j *Monitor) messages(f *Facts) []raft.Message {
	own := j.report(f)
	probes := j.now >= j.probeAt && (own.WantsProbes || j.othersWantProbes())
	if probes {
		j.probeAt = j.now + probeEvery
	}
	j.send = j.send[:0]
	for _, p := range j.peers {
		heard := j.heard(p.id) != nil // this member's configuration may be too old to tell its level
		if !f.Reports || !heard && !reports(f, p.id) {
			continue
		}
		if own.Passed = j.serve(p); j.owes(p, &own) {
			p.sent, p.sentAt, p.owed = own, j.now, false
			j.send = append(j.send, raft.Message{Kind: raft.KindProgress, To: p.id, Progress: new(own)})
		}
		if probes && heard {
			j.send = append(j.send, raft.Message{Kind: raft.KindProbe, To: p.id, Value: j.probeFor(p)})
		}
	}
	return j.send
}

func (j *Monitor) report(f *Facts) raft.Progress {
	r := raft.Progress{
		Cause: uint8(j.verdict.Own.Cause), Waited: min(j.verdict.Own.Waited, reportedMax), Paused: f.Paused,
		Longest: min(max(j.longest.value, j.messageWait()), reportedMax), Ask: j.ask,
		WantsProbes: j.wantsProbes(f), Calm: j.leaderships.calm,
	}
	if f.Role == raft.Leader {
		r.Last, r.Commit, r.Blocked = f.LastIndex, f.Commit, j.commitsLate()
	} else if j.wantsFeed(f) {
		r.Commit = f.Commit
	}
	for _, p := range j.peers {
		if j.probed(p) {
			r.Probed = append(r.Probed, p.id)
		}
	}
	return r
}

// serve tests the disk for the latest ask of p, one at a time, and returns the latest that it has passed.
func (j *Monitor) serve(p *peer) uint64 {
	if j.tested >= p.diskTest.test {
		if p.passed = p.diskTest.ask; p.report.Ask != p.passed && p.report.Ask != 0 {
			j.test++
			p.diskTest = DiskTest{ask: p.report.Ask, test: j.test}
		}
	}
	return p.passed
}

// owes reports whether p is to get a report now.
func (j *Monitor) owes(p *peer, r *raft.Progress) bool {
	every := repeatEvery
	switch was := &p.sent; {
	case j.heard(p.id) == nil:
		every = silentEvery
	case urgentNews(was, r):
		every = 0
	case was.Last != r.Last || was.Commit != r.Commit || was.Longest != r.Longest:
		every = changeEvery
	}
	return p.owed || j.now-p.sentAt >= every
}
