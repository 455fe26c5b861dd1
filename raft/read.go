package raft

// Linearizable reads without a log entry (thesis §6.4). The leader notes its commit
// index, and makes sure that it is still the leader by a round of heartbeats that
// begins afterwards. The read is served once that index is applied. read_round.go saves messages.

// pendingRead is a read that waits at the leader for a round of heartbeats.
type pendingRead struct {
	from   NodeID // the server that asked; this one or a follower
	id     uint64 // this server's tag, or the follower's number
	index  Index  // commitIndex when its round was chosen
	round  uint64 // the round that a majority must answer; 0 until an entry of this term is committed
	answer string // to its note
}

// forwardedRead is a read that a follower has forwarded to the leader.
type forwardedRead struct {
	tag      uint64
	id       uint64
	deadline Time

	note     string
	asked    Time // at first
	repeatAt Time // see repeatNotes
}

// read handles a read of this server's clients. If lease is true, the leader's lease is
// sufficient.
func (c *Core) read(tag uint64, lease bool, note string) {
	switch {
	case lease && c.readByLease(tag):
	case c.role == Leader:
		c.askRound(pendingRead{from: c.cfg.Self, id: tag}, note)
	case c.leader == 0:
		c.outcome(Outcome{Kind: ReadFailed, Tag: tag, Reason: ReasonNoLeader})
	case len(c.forwarded) >= forwardedReadsMax:
		c.outcome(Outcome{Kind: ReadFailed, Tag: tag, Reason: ReasonOverloaded})
	default:
		// The number is random, so that a reply to an earlier process is not mistaken
		// for one to this process.
		id := c.rng.next()
		c.forwarded = append(c.forwarded, forwardedRead{tag: tag, id: id, note: note, asked: c.now, repeatAt: c.now + Time(2*c.cfg.Heartbeat),
			deadline: c.now + Time(c.AnswerTimeout())})
		c.askLeader(ReadIndex{ID: id, Note: note})
	}
}

// repeatNotes asks the leader again for the reads with notes that are overdue, at doubling intervals. A note may renew
// a lease that would not outlast the read's deadline. It is called for a heartbeat, so a silent leader gets no copies.
func (c *Core) repeatNotes() {
	for k := range c.forwarded {
		if f := &c.forwarded[k]; f.note != "" && c.now >= f.repeatAt {
			f.repeatAt = c.now + (c.now - f.asked)
			c.askLeader(ReadIndex{ID: f.id, Note: f.note})
		}
	}
}

// onReadIndex handles a read that a follower has forwarded.
func (c *Core) onReadIndex(m *Message) {
	if c.role != Leader {
		c.answerRead(pendingRead{from: m.From, id: m.ReadIndex.ID}, ReasonNotLeader)
		return
	}
	if c.confirmsItself(m) {
		answer := c.hear(m.ReadIndex.Note)
		c.answerRead(pendingRead{from: m.From, id: m.ReadIndex.ID, index: c.commit, answer: answer}, ReasonNone)
		c.awaitCommit(m.From, c.commit)
		return
	}
	asked := 0
	for k := range c.lead.reads {
		if c.lead.reads[k].from == m.From {
			if c.lead.reads[k].id == m.ReadIndex.ID && m.ReadIndex.Note != "" {
				return // a copy from repeatNotes, whose refusal would fail the original
			}
			asked++
		}
	}
	if asked >= followerReadsMax {
		c.answerRead(pendingRead{from: m.From, id: m.ReadIndex.ID}, ReasonOverloaded)
		return
	}
	c.askRound(pendingRead{from: m.From, id: m.ReadIndex.ID}, m.ReadIndex.Note)
	c.awaitCommit(m.From, c.commit)
}

// askRound makes a read wait for a round of heartbeats that has not begun yet. Only one
// round at a time is begun for reads, unless rounds are long; all reads that arrive
// meanwhile share the next one.
func (c *Core) askRound(r pendingRead, note string) {
	if len(c.lead.reads) >= leaderReadsMax {
		c.answerRead(r, ReasonOverloaded)
		return
	}
	r.answer = c.hear(note)
	if c.commit >= c.lead.firstOfTerm {
		r.index, r.round = c.commit, c.round+1
	}
	begin := r.round != 0 && (!c.roundUnderWay() || c.roundsAreLong())
	c.lead.reads = append(c.lead.reads, r)
	if begin {
		c.beginReadRound()
	}
}

// hear calls Config.Hear with the note of a read, and returns the result. It returns "" if either is missing.
func (c *Core) hear(note string) string {
	if note == "" || c.cfg.Hear == nil {
		return ""
	}
	return c.cfg.Hear(note)
}

// roundUnderWay reports whether a read waits for a round that has begun.
func (c *Core) roundUnderWay() bool {
	return len(c.lead.reads) > 0 && c.lead.reads[0].round != 0 && c.lead.reads[0].round <= c.round
}

// answerReads answers the reads whose round a majority has answered, and begins the
// next round if other reads need it.
func (c *Core) answerReads() {
	if c.role != Leader || len(c.lead.reads) == 0 || c.commit < c.lead.firstOfTerm {
		return
	}
	for k := range c.lead.reads { // those that arrived before an entry of this term was committed
		if r := &c.lead.reads[k]; r.round == 0 {
			r.index, r.round = c.commit, c.round+1
		}
	}
	confirmed := c.confirmedRound()
	if confirmed == c.round {
		c.lead.widenAt = 0
	}
	done := 0
	for done < len(c.lead.reads) && c.lead.reads[done].round <= confirmed {
		c.answerRead(c.lead.reads[done], ReasonNone)
		done++
	}
	c.lead.reads = append(c.lead.reads[:0], c.lead.reads[done:]...)
	if len(c.lead.reads) > 0 && c.lead.reads[0].round > c.round {
		c.beginReadRound()
	}
}

// confirmedRound returns the latest round that a majority has answered.
func (c *Core) confirmedRound() uint64 {
	return c.config().reached(func(id NodeID) uint64 {
		if id == c.cfg.Self {
			return c.round
		}
		if p := c.peer(id); p != nil && !p.uncounted {
			return p.ackedRound
		}
		return 0
	})
}

// answerRead answers a read of this server or of a follower.
func (c *Core) answerRead(r pendingRead, why Reason) {
	if r.from != c.cfg.Self {
		c.send(Message{Kind: KindReadIndexReply, To: r.from, ReadIndexReply: ReadIndexReply{
			ID: r.id, Index: r.index, Reason: why, Answer: r.answer}})
		return
	}
	kind := ReadReady
	if why != ReasonNone {
		kind = ReadFailed
	}
	c.outcome(Outcome{Kind: kind, Tag: r.id, Index: r.index, Reason: why, Leader: c.leader, Answer: r.answer})
}

// failReads fails all waiting reads when a leader steps down: another leader may have
// been elected before their round began.
func (c *Core) failReads(why Reason) {
	for _, r := range c.lead.reads {
		c.answerRead(r, ReasonNotLeader)
	}
}

// onReadIndexReply handles the leader's answer to a forwarded read.
func (c *Core) onReadIndexReply(m *Message) {
	r := &m.ReadIndexReply
	for k, f := range c.forwarded {
		if f.id != r.ID {
			continue
		}
		c.forwarded = append(c.forwarded[:k], c.forwarded[k+1:]...)
		kind := ReadReady
		if r.Reason != ReasonNone {
			kind = ReadFailed
		}
		c.outcome(Outcome{Kind: kind, Tag: f.tag, Index: r.Index, Reason: r.Reason, Leader: c.leader, Answer: r.Answer})
		return
	}
}

// expireForwardedReads fails the forwarded reads that were not answered in time.
func (c *Core) expireForwardedReads() {
	done := 0
	for done < len(c.forwarded) && c.forwarded[done].deadline <= c.now {
		c.outcome(Outcome{Kind: ReadFailed, Tag: c.forwarded[done].tag, Reason: ReasonTimeout, Leader: c.leader})
		done++
	}
	c.forwarded = append(c.forwarded[:0], c.forwarded[done:]...)
}

// failForwardedReads fails all forwarded reads.
func (c *Core) failForwardedReads(why Reason) {
	for _, f := range c.forwarded {
		c.outcome(Outcome{Kind: ReadFailed, Tag: f.tag, Reason: why, Leader: c.leader})
	}
	c.forwarded = c.forwarded[:0]
}
