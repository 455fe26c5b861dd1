package raft

// A disk can lose what it has confirmed: it reported a flush too early, or its
// directory was restored from a copy, or its machine from a snapshot. No protocol can
// undo that while the servers that know better are down. It is noticed as soon as one
// of them is reached. Then the server counts as damaged and is repaired (admission.go):
//
//   - Every member records the latest boot of every other one. When a server is first
//     in contact with a member after a start, it reports which boot was its last one.
//     If the member has heard from a later one, the data directory is an older copy.
//   - A leader knows what each follower has acknowledged. A follower that rejects that
//     place after a restart has lost it.
//   - Each write contains the commit index. If the log of a server ends before it, the
//     server has lost entries. If a leader sends it other entries there, it keeps its
//     own: see refuseContradiction.

// memberBoots is what a server knows about the processes of another member.
type memberBoots struct {
	id       NodeID
	boot     Boot // the latest that was heard from
	before   Boot // the one heard from before it
	answered bool // the member has answered a greeting of this server
	askedAt  Time // when it was last greeted for that
}

// noteBoot records which process of a member has sent a message, and greets the member
// if it may not know this server's process yet.
func (c *Core) noteBoot(m *Message) {
	if c.hard.Standing != Admitted || m.Boot == 0 || !c.config().has(m.From) {
		return
	}
	// A start with an empty directory says nothing about the member's own one, with which it may return.
	disk := max(m.Greet.Incarnation, m.GreetReply.Incarnation)
	if known, _ := c.config().Member(m.From); disk != 0 && known.Incarnation != 0 && disk != known.Incarnation {
		return
	}
	a := c.bootsOf(m.From)
	switch {
	case a == nil:
		c.boots = append(c.boots, memberBoots{id: m.From, boot: m.Boot})
		a = &c.boots[len(c.boots)-1]
	case m.Boot > a.boot:
		a.before, a.boot = a.boot, m.Boot
	}
	if c.cfg.LastBoot == 0 || a.answered || a.askedAt != 0 && c.now < a.askedAt+Time(c.cfg.Heartbeat) {
		return
	}
	a.askedAt = c.now
	if m.Kind != KindGreetReply {
		c.greet(m.From)
	}
}

// bootsOf returns what is known about a member's processes, or nil.
func (c *Core) bootsOf(id NodeID) *memberBoots {
	for k := range c.boots {
		if c.boots[k].id == id {
			return &c.boots[k]
		}
	}
	return nil
}

// heardLaterBoot reports whether this server has heard from a later process of the
// greeter than the greeter's disk knows.
func (c *Core) heardLaterBoot(m *Message) bool {
	a := c.bootsOf(m.From)
	if a == nil || m.Greet.Standing != Admitted {
		return false
	}
	heard := a.boot
	if heard == m.Boot {
		heard = a.before
	}
	return heard < m.Boot && heard > m.Greet.LastBoot
}

// markDamaged makes this server count as damaged, because another member knows more about it
// than its own disk. This happens at most once per process, since a repair restores all
// that was lost.
func (c *Core) markDamaged(by NodeID) {
	if c.hard.Standing != Admitted || c.repaired {
		return
	}
	c.setStanding(Damaged)
	c.dropHeld() // they include acknowledgements that would count
	c.event(EventDamaged, by, c.log.last(), ReasonForgot)
	if c.role != Follower {
		c.becomeFollower(c.hard.Term, 0, ReasonForgot)
	}
}

// hasLostEntries reports whether a follower that rejects an AppendEntries has lost
// entries which an earlier process of it had acknowledged. If so, it no longer counts,
// and is informed.
func (c *Core) hasLostEntries(p *peer, m *Message) bool {
	r := &m.AppendReply
	// A machine that is restored with its old clock has a lower boot. Unlike an earlier
	// process, it answers the latest message.
	later := m.Boot > p.matchBoot || m.Boot < p.matchBoot && r.Sent >= p.ackedSent
	if !later || r.PrevIndex != p.match || r.Reason == ReasonSnapshot || p.uncounted {
		return false
	}
	p.uncounted = true
	member, _ := c.config().Member(p.id)
	c.send(Message{Kind: KindGreetReply, To: p.id, GreetReply: GreetReply{For: member.Incarnation, ForBoot: m.Boot,
		Incarnation: c.cfg.Incarnation, Standing: c.hard.Standing, Forgot: true}})
	return true
}

// refuseContradiction refuses a leader whose log differs from what is committed here.
// Disks have lost committed entries, and the cluster has continued without them. This
// server keeps its log and takes no further part; an operator must decide.
func (c *Core) refuseContradiction(m *Message) {
	a := &m.Append
	i, session := max(a.PrevIndex, m.Install.Index), max(a.Session, m.Install.Session)
	for k := 0; k < len(a.Entries) && c.log.matches(i, termAt(a, k)); k++ {
		i = a.Entries[k].Index
	}
	c.event(EventContradicted, m.From, i, ReasonConflict)
	c.send(Message{Kind: KindAppendReply, To: m.From, AppendReply: AppendReply{
		Session: session, Rejected: true, Reason: ReasonForgot, PrevIndex: i, Uncounted: true}})
}

// termAt returns the term of the k-th entry that an AppendEntries refers to, where the
// first is the one at PrevIndex.
func termAt(a *Append, k int) Term {
	if k == 0 {
		return a.PrevTerm
	}
	return a.Entries[k-1].Term
}
