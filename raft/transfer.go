package raft

import "slices"

// Leadership transfer (thesis §3.10). A leader transfers its leadership on request, if
// its disk is stalled, or if a voter of higher priority is ready.
//
// Priorities have no influence on votes and timers, so they cannot prevent an election:
// any server that wins is the leader, and may transfer its leadership later. It does so
// only to a voter that has kept up for a while, and waits twice as long after each
// attempt.

const (
	// keptUpFor is how long a preferred voter must have answered and kept up without
	// interruption before leadership is transferred to it, in election timeouts.
	keptUpFor = 10
	// preferWaits is the longest pause between two transfers to a preferred voter, in
	// multiples of keptUpFor election timeouts.
	preferWaits = 64
	// lossyFrom is the loss of rounds, in millionths, at which a link is too bad for a
	// transfer.
	lossyFrom = 50_000
	// stallWaits is the pause between two transfers because of a stalled disk, in
	// election timeouts.
	stallWaits = 4
)

// transfer is a leadership transfer in progress.
type transfer struct {
	to       NodeID // 0 if there is none
	from     Time   // TimeoutNow is not sent before then
	deadline Time
	sent     bool // TimeoutNow was sent
}

// yielding is what a server records about the transfers that it starts by itself.
type yielding struct {
	stalled    bool     // EventDiskStalled was reported
	stallAt    Time     // earliest time for a transfer because of the disk
	preferAt   Time     // earliest time for a transfer to a preferred voter
	preferWait Duration // the latest pause between two of these
	lastCommit Index    // the commit index at the previous check
}

// startTransfer starts a leadership transfer to a voter, or to the best one if to is 0.
func (c *Core) startTransfer(to NodeID, why Reason) {
	if c.role != Leader || c.lead.transfer.to != 0 || to == c.cfg.Self {
		return // there is nothing to transfer, or a transfer is in progress
	}
	if to == 0 {
		to = c.bestSuccessor()
	}
	if refusal := c.transferRefusal(to); refusal != ReasonNone {
		c.event(EventTransferAborted, to, 0, refusal)
		return
	}
	from := c.now + Time(c.cfg.TransferRest)
	takes := max(c.AnswerTimeout(), 2*c.ownTimeout(c.peer(to)))
	c.lead.transfer = transfer{to: to, from: from, deadline: from + Time(takes)}
	c.event(EventTransferStarted, to, 0, why)
	c.sendEntries(c.peer(to))
	c.advanceTransfer()
}

// transferRefusal returns the reason why leadership cannot be transferred to a server, or
// ReasonNone.
func (c *Core) transferRefusal(to NodeID) Reason {
	p := c.peer(to)
	switch {
	case to == 0:
		return ReasonTooFewHealthy
	case slices.Contains(c.config().Removed, to):
		return ReasonRemoved
	case p == nil || !c.config().has(to):
		return ReasonNotMember
	case !contains(c.config().Voters, to): // a server that is only in Outgoing is about to leave
		return ReasonNotVoter
	case p.uncounted:
		return ReasonDamaged
	}
	return ReasonNone
}

// bestSuccessor returns the voter with the longest log among those that answer, or 0.
// If several logs are equally long, the priority decides. A stuck voter comes last.
func (c *Core) bestSuccessor() NodeID {
	var best *peer
	for k := range c.lead.peers {
		p := &c.lead.peers[k]
		if c.transferRefusal(p.id) != ReasonNone || !p.answered || c.now-p.contactAt > Time(c.waitMin()) {
			continue
		}
		if best != nil && c.stuck(best.id) != c.stuck(p.id) {
			if c.stuck(best.id) {
				best = p
			}
			continue
		}
		if best == nil || p.match > best.match || p.match == best.match && c.priority(p.id) > c.priority(best.id) {
			best = p
		}
	}
	if best == nil {
		return 0
	}
	return best.id
}

// priority returns the priority of a member.
func (c *Core) priority(id NodeID) uint8 {
	m, _ := c.config().Member(id)
	return m.Priority
}

// advanceTransfer sends TimeoutNow to the target of a transfer once the target has the
// whole log.
func (c *Core) advanceTransfer() {
	if c.role != Leader || c.lead.transfer.to == 0 || c.lead.transfer.sent || c.now < c.lead.transfer.from {
		return
	}
	if refusal := c.transferRefusal(c.lead.transfer.to); refusal != ReasonNone {
		c.event(EventTransferAborted, c.lead.transfer.to, 0, refusal)
		c.lead.transfer = transfer{}
		return
	}
	if p := c.peer(c.lead.transfer.to); p.match == c.log.last() {
		c.lead.transfer.sent, c.lead.handedOver = true, true
		c.event(EventTransferSent, p.id, 0, ReasonNone)
		c.send(Message{Kind: KindTimeoutNow, To: p.id})
	}
}

// expireTransfer aborts a transfer that was not completed within an election timeout,
// so that clients are not refused forever.
//
// A TimeoutNow that was sent may still arrive at any later moment of this term. The
// voters would then vote for its receiver although they still hear from this leader, on
// which Confirmed relies. So the term must end: this server starts an election, like a
// transfer to itself.
func (c *Core) expireTransfer() {
	if c.lead.transfer.to == 0 || c.now < c.lead.transfer.deadline {
		return
	}
	sent := c.lead.transfer.sent
	c.event(EventTransferAborted, c.lead.transfer.to, 0, ReasonTransferTimeout)
	c.lead.transfer = transfer{}
	if sent && c.mayCampaign() {
		c.becomeFollower(c.hard.Term, 0, ReasonTransferTimeout)
		c.startElection(ReasonTransferAsked)
	}
}

// onTimeoutNow starts an election at once, as the leader of the current term has asked.
// A delayed or repeated TimeoutNow has no effect, since the term or the role has
// changed.
func (c *Core) onTimeoutNow(m *Message) {
	if c.role != Follower || c.leader != m.From || !c.mayCampaign() {
		return
	}
	c.startElection(ReasonTransferAsked)
}

// yieldIfNeeded checks whether another server should be the leader, and if so starts a
// transfer.
func (c *Core) yieldIfNeeded() {
	stalled := c.diskStalled()
	if stalled && !c.yield.stalled {
		c.event(EventDiskStalled, 0, c.disk.persisted, ReasonDiskStalled)
	}
	c.yield.stalled = stalled
	if c.lead.transfer.to != 0 {
		return
	}
	if stalled {
		c.yieldFromStalledDisk()
	} else if to := c.preferred(); to != 0 {
		c.yieldToPreferred(to)
	}
}

// diskStalled reports whether the oldest write has waited for the disk longer than
// Config.StallAfter.
func (c *Core) diskStalled() bool {
	w := c.disk.writes
	return len(w) > 0 && c.now-w[0].at > Time(c.cfg.StallAfter)
}

// yieldFromStalledDisk starts a transfer to a voter that has on disk what this server's
// disk has not confirmed.
func (c *Core) yieldFromStalledDisk() {
	if c.verdict.stay {
		return
	}
	to := c.bestSuccessor()
	if c.now < c.yield.stallAt || to == 0 || c.peer(to).match < max(c.disk.persisted, c.disk.writes[0].last) {
		return
	}
	c.yield.stallAt = c.now + Time(stallWaits*c.AnswerTimeout())
	c.startTransfer(to, ReasonDiskStalled)
}

// noteKeepingUp records since when each voter answers, has what is committed, and loses
// few messages.
func (c *Core) noteKeepingUp() {
	for k := range c.lead.peers {
		p := &c.lead.peers[k]
		switch {
		case c.transferRefusal(p.id) != ReasonNone || !p.answered || c.now-p.contactAt > Time(c.waitMin()) ||
			p.probing || p.match < c.yield.lastCommit || p.link.loss >= lossyFrom:
			p.keepsUp = false
		case c.stuck(p.id):
			p.keepsUp = false
		case !p.keepsUp:
			p.keepsUp, p.keptUpAt = true, c.now
		}
	}
	c.yield.lastCommit = c.commit
}

// preferred returns the voter that has the highest priority, above that of this server,
// and has kept up long enough; or 0.
func (c *Core) preferred() NodeID {
	last := &c.configs[len(c.configs)-1]
	if c.now < c.yield.preferAt || c.commit < c.lead.firstOfTerm ||
		last.Index > c.commit || len(last.Config.Outgoing) > 0 {
		return 0
	}
	to, most := NodeID(0), c.priority(c.cfg.Self)
	for k := range c.lead.peers {
		p := &c.lead.peers[k]
		if v := c.priority(p.id); v > most && p.keepsUp && c.now-p.keptUpAt >= Time(keptUpFor*c.AnswerTimeout()) {
			to, most = p.id, v
		}
	}
	return to
}

// yieldToPreferred starts a transfer to a preferred voter, and determines the earliest
// time for the next one. The pause grows if transfers fail or the new leader does not
// last.
func (c *Core) yieldToPreferred(to NodeID) {
	y, least := &c.yield, keptUpFor*c.AnswerTimeout()
	if c.now-y.preferAt > Time(preferWaits*least) {
		y.preferWait = 0 // the previous transfer was long ago
	}
	y.preferWait = min(max(2*y.preferWait, least), preferWaits*least)
	y.preferAt = c.now + Time(y.preferWait)
	c.startTransfer(to, ReasonPreferred)
}
