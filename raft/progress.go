package raft

// peer is a leader's view of another member: nextIndex and matchIndex of Figure 2, and
// what its replies have shown.
type peer struct {
	id        NodeID
	session   uint64 // identifies this leadership and membership: replies to other ones are ignored
	match     Index  // matchIndex
	matchBoot Boot   // the process that acknowledged match
	next      Index  // nextIndex
	// While probing, the logs are not known to agree before next. One AppendEntries at
	// a time looks for the place; otherwise they are sent without waiting for replies.
	probing bool
	paused  bool // while probing: one was sent, and neither answered nor considered lost
	// largeProbe is set while a probe above copyBytes may be under way. It was sent in probeRound.
	largeProbe bool
	probeRound uint64

	inflight      []sentAppend // sent and not acknowledged
	inflightBytes int
	piece         []Entry // read from the disk for it; see unload.go

	commitSent Index  // the highest commit index that it was sent
	ackedRound uint64 // the latest round of heartbeats that it has answered
	ackedSent  Time   // when the latest message that it answered was sent, on the eager clock
	promised   Time   // until then it votes for no other server, on the eager clock; see lease.go
	waitsUntil Time   // the same if clocks do not drift; 0 if its latest reply promised nothing
	answered   bool   // it has answered in this term
	contactAt  Time   // when its latest reply arrived
	closed     bool   // its process has closed its connections since that reply
	gapAt      Time   // when it last answered after a silence; 0 if there was none

	quick       bool // its latest reply to a heartbeat helped to confirm the round; see read_round.go
	countedBoot Boot // the process that sent that reply; 0 if it did not count

	snapshot    entryID // the last entry of the snapshot that is offered to it; Index 0 if none is
	behind      bool    // it has installed a snapshot and has not yet reached the newest one
	uncounted   bool    // its disk is damaged, so it is part of no majority
	damagedBoot Boot    // the process that reported the damage
	barrier     Index   // the log that it must hold to be repaired ends here

	leaveBy Time // it was removed, and is sent the log until then; 0 if it is a member

	// Rounds of replication to a learner (thesis §4.2.1): whether it has caught up.
	goal     Index // the end of the log when the round began
	goalAt   Time  // when it began
	caughtUp bool

	lost bool // EventPeerLost was reported

	news commitNews

	link     link
	keepsUp  bool // it has kept up since keptUpAt; see noteKeepingUp
	keptUpAt Time
}

// entryID identifies an entry: no two entries have the same index and term (§5.3).
type entryID struct {
	Index Index
	Term  Term
}

// sentAppend is an AppendEntries that is not acknowledged yet.
type sentAppend struct {
	last  Index // of its last entry
	bytes int
	sent  Time
}

// peer returns the leader's view of a member, or nil.
func (c *Core) peer(id NodeID) *peer {
	for k := range c.lead.peers {
		if c.lead.peers[k].id == id {
			return &c.lead.peers[k]
		}
	}
	return nil
}

// hasWindow reports whether another AppendEntries may be sent before the earlier ones
// are acknowledged.
func (p *peer) hasWindow(cfg *Config) bool {
	return len(p.inflight) < cfg.MaxInflight && p.inflightBytes < cfg.MaxInflightBytes
}

// addInflight records an AppendEntries that was sent.
func (p *peer) addInflight(f sentAppend) {
	p.inflight = append(p.inflight, f)
	p.inflightBytes += f.bytes
}

// freeInflight removes the AppendEntries whose entries are acknowledged by a match
// index i.
func (p *peer) freeInflight(i Index) {
	k := 0
	for k < len(p.inflight) && p.inflight[k].last <= i {
		p.inflightBytes -= p.inflight[k].bytes
		k++
	}
	if k > 0 {
		p.inflight = append(p.inflight[:0], p.inflight[k:]...)
	}
}

// probeFrom searches again for the last entry at which the logs agree, beginning before
// next.
func (p *peer) probeFrom(next Index) {
	p.probing, p.paused, p.largeProbe = true, false, false
	p.next = max(next, p.match+1)
	p.inflight, p.inflightBytes = p.inflight[:0], 0
}

// syncPeers updates c.lead.peers to the configuration in force. A removed server is
// kept until it was sent the commit index of its removal, or does not answer, so that
// it learns of its removal.
func (c *Core) syncPeers() {
	members := c.config().Members
	next := make([]peer, 0, len(members))
	c.lead.leaving = false
	for k := range c.lead.peers {
		p := c.lead.peers[k]
		if c.config().has(p.id) {
			continue
		}
		if p.leaveBy == 0 && !c.committedConfig().Config.has(p.id) {
			p.leaveBy = c.now + Time(c.AnswerTimeout())
		}
		if p.leaveBy == 0 || p.leaveBy > c.now && p.commitSent < c.committedConfig().Index {
			next, c.lead.leaving = append(next, p), true
		}
	}
	c.sessions++ // a new member must not be mistaken for the one that it replaces
	for k := range members {
		id := members[k].ID
		if id == c.cfg.Self {
			continue
		}
		if p := c.peer(id); p != nil {
			next = append(next, *p)
			continue
		}
		next = append(next, peer{id: id, session: c.sessions, probing: true, next: c.log.last() + 1})
	}
	for i := range next { // insertion sort: there are few
		for k := i; k > 0 && next[k].id < next[k-1].id; k-- {
			next[k], next[k-1] = next[k-1], next[k]
		}
	}
	c.lead.peers = next
}

// noteAnswer records a reply from p in this term to a message with the given round and
// sending time.
func (c *Core) noteAnswer(p *peer, round uint64, sent Time) {
	if p.closed || p.answered && c.now-p.contactAt > Time(c.AnswerTimeout()) {
		p.closed, p.gapAt = false, c.now
	}
	c.noteAcked(p, min(sent, c.eager))
	p.contactAt = c.now
	p.ackedRound = max(p.ackedRound, min(round, c.round))
	if p.lost {
		p.lost = false
		c.event(EventPeerBack, p.id, p.match, ReasonNone)
	}
}

// noteLostPeers reports, once each, the peers that have stopped answering.
func (c *Core) noteLostPeers() {
	for k := range c.lead.peers {
		p := &c.lead.peers[k]
		since := max(p.contactAt, c.lead.sincePatient)
		if !p.lost && c.now-since > Time(c.AnswerTimeout()) {
			p.lost = true
			c.event(EventPeerLost, p.id, p.match, ReasonNone)
		}
	}
}
