package raft

// digest is a 64-bit hash that is not cryptographic.
type digest uint64

func (d *digest) word(v uint64) {
	h := (uint64(*d) ^ v) * 0x9e3779b97f4a7c15
	*d = digest(h ^ h>>29)
}

func (d *digest) flag(b bool) {
	if b {
		d.word(1)
	} else {
		d.word(2)
	}
}

func (d *digest) text(s string) {
	d.word(uint64(len(s)))
	for len(s) >= 8 {
		d.word(uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
			uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56)
		s = s[8:]
	}
	for k := 0; k < len(s); k++ {
		d.word(uint64(s[k]))
	}
}

func (d *digest) entry(e *Entry) {
	d.word(uint64(e.Index))
	d.word(uint64(e.Term))
	d.word(uint64(e.Kind))
	d.text(string(e.Data))
}

func (d *digest) cluster(id ClusterID) { d.text(string(id[:])) }

func (d *digest) config(c *Configuration) { d.text(string(AppendConfiguration(nil, c))) }

// Hash returns a hash of all state that influences what the core will do. Equal cores
// have equal hashes. Times are hashed relative to the latest Step, each on its own
// clock, so runs that differ only in when they began have equal hashes, too.
func (c *Core) Hash() uint64 {
	d := digest(0xcbf29ce484222325)
	at := func(t Time) { d.word(uint64(t - c.now)) }
	d.word(c.rng.state)
	d.flag(c.started)
	d.text(c.fault)
	d.word(uint64(c.hard.Term))
	d.word(uint64(c.hard.Vote))
	d.word(uint64(c.hard.Standing))
	d.cluster(c.hard.Cluster)
	d.word(uint64(c.log.base))
	d.word(uint64(c.log.baseTerm))
	for i := c.log.base + 1; i <= c.log.unloaded(); i++ {
		d.word(uint64(c.log.unloadedTerm(i))<<32 | uint64(c.log.sizes[i-c.log.base-1]))
	}
	for k := range c.log.entries {
		d.entry(&c.log.entries[k])
	}
	d.word(uint64(c.snap.Index))
	c.hashDisk(&d)
	d.word(c.sessions)
	d.word(c.round)
	d.word(uint64(c.campaign.reason))
	d.word(uint64(c.role))
	d.word(uint64(c.commit))
	d.word(uint64(c.applied))
	d.flag(c.spoiled)
	for _, id := range c.verdict.stuck {
		d.word(uint64(id))
	}
	if v := &c.verdict; v.stay || v.abstain {
		d.flag(v.stay)
		d.flag(v.abstain)
	}
	for _, i := range c.skipped {
		d.word(uint64(i))
	}
	d.word(uint64(c.verified))
	for k := range c.configs {
		d.word(uint64(c.configs[k].Index))
		d.config(&c.configs[k].Config)
	}
	d.word(uint64(c.leader))
	d.word(uint64(c.heard.from))
	d.word(uint64(c.heard.boot))
	d.word(uint64(c.heard.term))
	d.flag(c.heard.ever)
	d.word(uint64(c.answered.term))
	d.word(c.answered.session)
	d.word(c.answered.round)
	d.flag(c.leaderGone)
	d.flag(c.recorded)
	at(c.heard.at)
	at(c.goneAt)
	d.word(uint64(c.heir))
	if c.heirAsks.m != nil {
		d.word(c.heirAsks.m.RequestVote.Campaign)
		at(c.heirAsks.until)
	}
	d.word(uint64(c.fastTries))
	at(c.voteOpenUntil)
	at(c.timer.deadline)
	d.flag(c.timer.postponed)
	if c.seeks() {
		at(c.timer.seekAt)
	}
	at(c.nextGreetAt)
	for _, f := range c.forwarded {
		d.word(f.tag)
		d.word(f.id)
		at(f.deadline)
	}
	d.word(c.campaign.id)
	d.flag(c.askAll)
	if c.seceding {
		d.flag(true)
	}
	d.flag(c.outrun)
	if c.role == PreCandidate || c.role == Candidate {
		for _, b := range c.campaign.ballots {
			d.word(uint64(b.id))
			d.flag(b.granted)
			d.flag(b.damaged)
			d.flag(b.newerConfig)
		}
	}
	d.word(uint64(c.leaderCut))
	d.word(uint64(c.barrier.Index))
	d.word(uint64(c.barrier.Term))
	d.flag(c.lead.change.waits)
	d.word(c.lead.change.tag)
	d.word(uint64(c.lead.change.index))
	d.word(uint64(c.fetch.index))
	d.word(uint64(c.fetch.term))
	d.word(c.fetch.offer.Install.Session)
	d.flag(c.restoreFrom != nil)
	c.hashLeader(&d)
	c.hashTiming(&d)
	for _, p := range c.pending {
		d.word(uint64(p.index))
		d.word(uint64(p.term))
		d.word(p.tag)
	}
	for _, a := range c.announced {
		d.word(uint64(a.id))
		d.word(uint64(a.incarnation))
		d.text(a.peerAddr)
		d.text(a.clientAddr)
		d.word(uint64(a.level))
	}
	c.hashFounding(&d)
	return uint64(d)
}

func (c *Core) hashDisk(d *digest) {
	d.word(uint64(c.disk.issued))
	d.word(uint64(c.disk.hardSeq))
	d.word(uint64(c.disk.durable))
	d.word(uint64(c.disk.persisted))
	d.word(uint64(c.disk.commit))
	d.word(uint64(max(0, c.disk.writeCommitAt-c.now)))
	for _, w := range c.disk.writes {
		d.word(uint64(w.seq))
		d.word(uint64(w.last))
		d.word(uint64(w.at - c.now))
	}
	for k := range c.disk.held {
		h := &c.disk.held[k]
		d.word(uint64(h.gate))
		d.text(string(AppendMessage(nil, &h.m)))
	}
}

func (c *Core) hashLeader(d *digest) {
	if c.role != Leader {
		return
	}
	at := func(t Time) { d.word(uint64(t - c.now)) }
	d.word(uint64(c.lead.firstOfTerm))
	d.word(uint64(c.lead.uncommitted))
	d.flag(c.lead.logFull)
	believed := func(t Time) { d.word(uint64(t - c.eager)) }
	believed(c.lead.since)
	believed(c.lead.graceAt)
	believed(c.lead.graceFor)
	at(c.lead.sincePatient)
	at(c.lead.heartbeatAt)
	at(c.nextRound())
	at(c.lead.checkAt)
	d.word(uint64(c.lead.transfer.to))
	d.flag(c.lead.transfer.sent)
	d.flag(c.lead.handedOver)
	at(c.lead.transfer.from)
	at(c.lead.transfer.deadline)
	c.hashCommitNews(d)
	for k := range c.lead.peers {
		p := &c.lead.peers[k]
		d.word(uint64(p.id))
		d.word(p.session)
		d.word(uint64(p.match))
		d.word(uint64(p.matchBoot))
		d.word(uint64(p.next))
		d.flag(p.probing)
		d.flag(p.paused)
		if p.largeProbe {
			d.word(p.probeRound)
		}
		if len(p.piece) > 0 {
			d.word(uint64(p.piece[0].Index))
			d.word(uint64(len(p.piece)))
		}
		for _, f := range p.inflight {
			d.word(uint64(f.last))
			d.word(uint64(f.bytes))
			at(f.sent)
		}
		d.word(uint64(p.commitSent))
		d.word(p.ackedRound)
		d.flag(p.quick)
		d.word(uint64(p.countedBoot))
		d.flag(p.answered)
		d.flag(p.lost)
		believed(p.ackedSent)
		d.word(uint64(p.snapshot.Index))
		d.flag(p.behind)
		at(p.leaveBy)
		d.flag(p.uncounted)
		d.word(uint64(p.damagedBoot))
		d.word(uint64(p.barrier))
		d.word(uint64(p.goal))
		at(p.goalAt)
		d.flag(p.caughtUp)
		believed(p.promised)
		believed(p.waitsUntil)
		p.link.hash(d)
		d.flag(p.keepsUp)
		at(p.keptUpAt)
		at(p.contactAt)
		d.flag(p.closed)
		at(p.gapAt)
	}
	for _, r := range c.lead.reads {
		d.word(uint64(r.from))
		d.word(r.id)
		d.word(uint64(r.index))
		d.word(r.round)
	}
}

func (c *Core) hashTiming(d *digest) {
	at := func(t Time) { d.word(uint64(t - c.now)) }
	y := &c.yield
	d.flag(y.stalled)
	at(y.stallAt)
	at(y.preferAt)
	d.word(uint64(y.preferWait))
	d.word(uint64(y.lastCommit))
	d.word(uint64(c.tuned.electionMin))
	d.word(uint64(c.tuned.heartbeat))
	d.word(uint64(c.tuned.peak))
	at(c.tuned.peakAt)
	p := &c.promised
	at(max(p.until, c.now))
	d.word(uint64(p.bound))
	d.word(uint64(p.durable))
	d.word(uint64(p.seq))
	if c.cfg.TimeoutLimit != 0 { // otherwise delays are only reported
		c.hashDelays(d)
	}
	for _, t := range c.timings {
		d.word(uint64(t.id))
		d.word(uint64(t.electionMin))
		d.word(uint64(t.electionMax))
		d.word(uint64(t.heartbeat))
	}
}

func (c *Core) hashDelays(d *digest) {
	at := func(t Time) {
		if d.flag(t != 0); t != 0 {
			d.word(uint64(t - c.eager))
		}
	}
	d.word(uint64(c.delays.timeout))
	d.word(uint64(c.delays.peak))
	at(c.delays.raisedAt)
	d.word(uint64(c.delays.led))
	for _, t := range c.delays.asked {
		at(t)
	}
	for k := range c.lead.peers {
		d.word(uint64(c.lead.peers[k].link.shortest))
		at(c.lead.peers[k].link.spanAt)
	}
}

func (c *Core) hashFounding(d *digest) {
	d.flag(c.claimed)
	d.flag(c.baseLost)
	d.flag(c.repaired)
	d.word(c.founding.Asked)
	d.word(uint64(c.claimGreetAt - c.now))
	d.word(uint64(max(c.foundAfter, c.now) - c.now))
	d.cluster(c.founding.Held)
	for _, f := range c.founding.Founders {
		d.word(uint64(f.ID))
		d.word(uint64(f.Disk))
		d.cluster(f.Told)
		d.word(f.since)
	}
	for _, f := range c.foreign {
		d.word(uint64(f.id))
		d.cluster(f.cluster)
		d.word(uint64(f.refusedAt - c.now))
	}
	for _, id := range c.deserted {
		d.word(uint64(id))
	}
	for _, s := range c.reportedTerms {
		d.word(uint64(s.by))
		d.word(uint64(s.term))
		d.word(uint64(s.since - c.now))
	}
	if c.hard.Term >= termLeap { // never in a cluster without forged terms
		d.word(uint64(c.leapFrom))
		d.word(uint64(c.leapAt - c.now))
	}
	for _, a := range c.boots {
		d.word(uint64(a.id))
		d.word(uint64(a.boot))
		d.word(uint64(a.before))
		d.flag(a.answered)
		d.word(uint64(a.askedAt - c.now))
	}
}

func (l *link) hash(d *digest) {
	d.word(uint64(l.rtt))
	d.word(uint64(l.dev))
	d.word(uint64(l.loss))
	d.word(l.round)
	d.word(l.skipped)
	d.word(uint64(l.samples))
	d.word(uint64(l.boot))
	d.flag(l.timingKnown)
}
