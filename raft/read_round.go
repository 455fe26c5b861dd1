package raft

// A read needs to know that a majority was in the leader's term at some time after the read began.
// A round of heartbeats to all members shows that. Two rules show it with fewer messages.
//
//   - A follower's ReadIndex has the term in which it was sent, which was after the read began. So it
//     is as good as that follower's reply to a heartbeat. If the follower and the leader are a
//     majority, the leader answers at once.
//   - A round for reads goes only to the voters whose replies confirmed the previous round. If they
//     are late, a round to all members follows. Replies count as in any round, so this rule can only
//     delay a read. It does not postpone the periodic heartbeats.

// narrowPerBeat is the part of a heartbeat interval after which a narrow round is late on a fast network.
const narrowPerBeat = 10

// longTrip is the round trip from which a read does not wait for the round before its own.
const longTrip = 5 * Millisecond

// roundsAreLong reports whether every majority has a distant member. A busy member is not distant.
func (c *Core) roundsAreLong() bool {
	return !c.config().Majority(func(id NodeID) bool {
		p := c.peer(id)
		return p == nil || !p.lost && p.link.steady < longTrip
	})
}

// askLeader forwards a read. A server that does not count claims no term.
func (c *Core) askLeader(q ReadIndex) {
	c.send(Message{Kind: KindReadIndex, To: c.leader, ReadIndex: q})
	if c.hard.Standing != Admitted {
		c.out.Send[len(c.out.Send)-1].Term = 0
	}
}

// confirmsItself reports whether a ReadIndex needs no round. Earlier releases claim their term although
// they do not count, so the same process must have counted in a reply to a heartbeat.
func (c *Core) confirmsItself(m *Message) bool {
	p := c.peer(m.From)
	counts := p != nil && !p.uncounted && m.Boot != 0 && m.Boot == p.countedBoot
	return counts && m.Term == c.hard.Term && c.commit >= c.lead.firstOfTerm &&
		c.config().Majority(func(id NodeID) bool { return id == c.cfg.Self || id == m.From })
}

// noteRound records a reply to a heartbeat, before its round counts.
func (c *Core) noteRound(p *peer, m *Message) {
	if p.countedBoot = m.Boot; p.uncounted {
		p.countedBoot = 0
	}
	if round := m.HeartbeatReply.Round; round > p.ackedRound {
		p.quick = round > c.confirmedRound()
	}
}

// beginReadRound begins a round of heartbeats for the reads that wait.
func (c *Core) beginReadRound() {
	asked := func(p *peer) bool { return p != nil && p.quick && !p.uncounted && !p.closed && c.config().votes(p.id) }
	if !c.config().Majority(func(id NodeID) bool { return id == c.cfg.Self || asked(c.peer(id)) }) {
		c.sendHeartbeats()
		return
	}
	c.round++
	timeout := c.heartbeat() / narrowPerBeat
	for k := range c.lead.peers {
		if p := &c.lead.peers[k]; asked(p) {
			c.sendHeartbeat(p)
			timeout = max(timeout, p.link.rtt+4*p.link.dev)
		} else {
			p.link.skipped++
		}
	}
	if c.lead.widenAt == 0 || !c.roundsAreLong() { // while rounds overlap, one in each round trip goes to all
		c.lead.widenAt = c.now + Time(timeout)
	}
	c.answerReads() // a single voter waits for no reply
}

// nextRound returns when the next round to all members is due.
func (c *Core) nextRound() Time {
	if c.lead.widenAt != 0 {
		return min(c.lead.heartbeatAt, c.lead.widenAt)
	}
	return c.lead.heartbeatAt
}

// SoleCommit returns the commit index if this server leads and is a majority by itself, and otherwise 0.
// A round would confirm that index without a message, so it serves all reads until the next Step. A host that
// relies on it must adopt the new value before it sends the messages of that Step, or applies its entries.
func (c *Core) SoleCommit() Index {
	leads := c.role == Leader && c.fault == "" && c.commit >= c.lead.firstOfTerm
	if !leads || !c.config().Majority(func(id NodeID) bool { return id == c.cfg.Self }) {
		return 0
	}
	return c.commit
}
