package raft

import "slices"

// Admission: which servers may take part. A vote and an acknowledgement are promises
// that a disk keeps. A server whose disk was empty at startup may have lost some, so it
// neither votes nor acknowledges until one of two things shows that there were none:
//
//   - it founds the cluster together with all other founders: see founding.go;
//   - the committed configuration records its incarnation, so the cluster knows that no
//     other disk under this id has promised anything.
//
// The configuration records the incarnation of every admitted data directory. A second
// one under the same id is refused: it would be the same voter, voting twice.
//
// A disk that has lost entries which it had confirmed (Damaged) still has its term and
// its vote. The server does not vote or count towards a majority until its log again
// holds all that its lost entries may have helped to commit. That is the log of a
// leader, up to where it ended (the barrier) when the leader discarded what this server
// had acknowledged before. Every leader elected without this server's vote has all
// committed entries, as a majority without this server has them.
//
// Servers of different clusters exchange nothing but refusals. Every message names the
// sender's cluster; see checkCluster.

// announcement is what a server has reported about itself.
type announcement struct {
	id          NodeID
	incarnation Incarnation
	peerAddr    string
	clientAddr  string
	level       Level
}

// mustGreet reports whether other servers must learn something about this one.
func (c *Core) mustGreet() bool {
	switch c.hard.Standing {
	case Admitted:
		return c.role == Follower && (c.leader != 0 && !c.recorded || c.mayBeRemoved())
	case Removed:
		return false
	}
	return true
}

// mayBeRemoved reports whether this server has no leader and is no candidate. Then it
// may have been removed without learning of it.
func (c *Core) mayBeRemoved() bool { return c.leader == 0 && !c.mayCampaign() }

// greetWhenDue sends greetings if other servers must learn something about this one.
func (c *Core) greetWhenDue() {
	if !c.mustGreet() || c.now < c.nextGreetAt {
		return
	}
	c.nextGreetAt = c.now + Time(c.cfg.Heartbeat)
	if c.hard.Standing == Admitted && c.mayBeRemoved() {
		c.nextGreetAt = c.now + Time(c.cfg.ElectionMax)
		c.greetAll()
		return
	}
	if c.hard.Standing == Admitted {
		if c.recordIsCurrent() {
			c.recorded = true
			return
		}
		c.greet(c.leader)
		return
	}
	c.checkAdmitted()
	c.advanceFounding()
	if c.hard.Standing != Admitted {
		c.greetAll()
	}
}

// greetAll greets all members. It includes a leader that this server's configuration
// does not have yet, because the leader's configuration is newer.
func (c *Core) greetAll() {
	for k := range c.config().Members {
		if id := c.config().Members[k].ID; id != c.cfg.Self {
			c.greet(id)
		}
	}
	if c.leader != 0 && !c.config().has(c.leader) {
		c.greet(c.leader)
	}
}

// greet sends Greet to one server.
func (c *Core) greet(to NodeID) {
	c.founding.Asked++
	c.holdForTerm(Message{Kind: KindGreet, To: to, Greet: Greet{
		Question: c.founding.Asked, Incarnation: c.cfg.Incarnation, Standing: c.hard.Standing,
		Token: c.cfg.Token, LastBoot: c.cfg.LastBoot, Level: c.cfg.Level, Member: c.memberIndex(),
		PeerAddr: c.cfg.PeerAddr, ClientAddr: c.cfg.ClientAddr,
		ElectionMin: c.cfg.ElectionMin, ElectionMax: c.cfg.ElectionMax, Heartbeat: c.cfg.Heartbeat}})
}

// empty reports whether the log has never had an entry.
func (c *Core) empty() bool { return c.log.last() == 0 }

// recordIsCurrent reports whether the committed configuration has recorded this
// server's disk, addresses and level.
func (c *Core) recordIsCurrent() bool {
	m, ok := c.committedConfig().Config.Member(c.cfg.Self)
	return !ok || m.Incarnation == c.cfg.Incarnation && c.self().matches(&m)
}

// self returns what this server reports about itself.
func (c *Core) self() *announcement {
	return &announcement{c.cfg.Self, c.cfg.Incarnation, c.cfg.PeerAddr, c.cfg.ClientAddr, c.cfg.Level}
}

// matches reports whether a configuration has recorded what a member reported. If the
// member reported no peer address, the recorded one remains valid.
func (a *announcement) matches(m *Member) bool {
	return m.ClientAddr == a.clientAddr && m.Level == a.level && (a.peerAddr == "" || m.PeerAddr == a.peerAddr)
}

// checkCluster compares the sender's cluster with this server's, and reports whether
// the message is to be handled. Servers that belong to no cluster yet only exchange
// greetings, with each other and with members of a cluster.
func (c *Core) checkCluster(m *Message) bool {
	mine, theirs := c.cluster(), m.Cluster
	if m.Kind == KindGreet && m.Greet.Standing == Pledged ||
		m.Kind == KindGreetReply && m.GreetReply.Standing == Pledged {
		theirs = ClusterID{} // it is only the digest of a list of founders
	}
	switch {
	case mine == theirs:
		return true
	case theirs == ClusterID{}:
		return m.Kind == KindGreet
	case mine != ClusterID{}:
		c.refuseForeign(m)
		return false
	case m.Kind == KindGreetReply:
		return true
	}
	// A cluster has this server, whose disk is empty, as a member. So it founds no
	// other cluster, and asks the sender for its standing in that one.
	if !c.claimed {
		c.claimed = true
		c.event(EventClaimed, m.From, 0, ReasonForeign)
	}
	if c.now >= c.claimGreetAt+Time(c.cfg.Heartbeat)/2 {
		c.claimGreetAt = c.now
		c.greet(m.From)
	}
	return false
}

// foreigner is a server of another cluster that sends messages to this one.
type foreigner struct {
	id        NodeID
	cluster   ClusterID
	refusedAt Time // when it was last refused
}

// refuseForeign reports a server of another cluster once, and replies to it from time
// to time that it has reached the wrong one.
func (c *Core) refuseForeign(m *Message) {
	k := 0
	for k < len(c.foreign) && (c.foreign[k].id != m.From || c.foreign[k].cluster != m.Cluster) {
		k++
	}
	if k == foreignMax {
		silent := 0
		for i := range c.foreign {
			if c.foreign[i].refusedAt < c.foreign[silent].refusedAt {
				silent = i
			}
		}
		if c.now < c.foreign[silent].refusedAt+2*Time(foreignRest) {
			return // the table is full of servers that still send; the transport counts this one
		}
		c.foreign = slices.Delete(c.foreign, silent, silent+1)
		k--
	}
	switch {
	case k == len(c.foreign):
		c.foreign = append(c.foreign, foreigner{id: m.From, cluster: m.Cluster})
		c.event(EventForeign, m.From, 0, ReasonForeign)
	case c.now < c.foreign[k].refusedAt+Time(foreignRest):
		return
	}
	c.foreign[k].refusedAt = c.now
	if m.Kind != KindGreetReply {
		c.holdForTerm(Message{Kind: KindGreetReply, To: m.From, GreetReply: GreetReply{
			Incarnation: c.cfg.Incarnation, Standing: c.hard.Standing}})
	}
}

// onGreet handles Greet.
func (c *Core) onGreet(m *Message) {
	g := &m.Greet
	if g.Incarnation == 0 {
		c.event(EventMessageIgnored, m.From, 0, ReasonFresh)
		return // every data directory has an incarnation; 0 would match a member that has none recorded
	}
	c.noteTiming(m)
	c.rebuildBase(m.From, g.Incarnation)
	reply := GreetReply{Question: g.Question, For: g.Incarnation, ForBoot: m.Boot,
		Incarnation: c.cfg.Incarnation, Standing: c.hard.Standing}
	if c.unfounded() {
		if g.Token != c.cfg.Token {
			c.event(EventMessageIgnored, m.From, 0, ReasonToken)
			return
		}
		c.holdForTerm(Message{Kind: KindGreetReply, To: m.From, GreetReply: reply})
		c.greetIfChanged(m)
		return
	}
	at := c.committedConfig()
	known, ok := at.Config.Member(m.From)
	seen := c.announcementOf(m.From)
	switch {
	case !ok:
		// The greeter may be a member of a configuration that this server does not have
		// yet.
		reply.Removed, reply.Unknown = c.wasRemoved(m.From, g.Member), true
	case known.Incarnation == g.Incarnation:
		reply.Admitted, reply.Forgot = true, c.heardLaterBoot(m)
		if g.Standing.Blank() {
			reply.Members = c.initialConfigFor(m)
		}
	case known.Incarnation != 0:
		reply.Recorded = known.Incarnation
		c.noteOtherDisk(m)
	case seen != nil && seen.incarnation != g.Incarnation:
		reply.Recorded = seen.incarnation
	}
	if reply.Members == nil && g.Standing.Blank() {
		members := at.Config.Clone() // the greeter shows them to its operator
		reply.Members = &members
	}
	if reply.Recorded == 0 {
		c.announce(announcement{m.From, g.Incarnation, g.PeerAddr, g.ClientAddr, g.Level})
	}
	// A damaged server was admitted before. The entry that records it may be one that
	// can only be committed after the repair, so the latest configuration counts, too.
	if latest, _ := c.config().Member(m.From); g.Standing == Damaged &&
		(reply.Admitted || latest.Incarnation == g.Incarnation) {
		reply.Admitted, reply.Barrier = false, c.barrierFor(m.From, m.Boot)
		reply.Members = c.baseFor(g)
	}
	c.holdForTerm(Message{Kind: KindGreetReply, To: m.From, GreetReply: reply})
	c.recordMembers()
}

// initialConfigFor returns the configuration that the log of an admitted greeter begins
// with: that of the founders, if the greeter is one and this server still has it, and
// otherwise the committed one.
func (c *Core) initialConfigFor(m *Message) *Configuration {
	from := c.committedConfig()
	if first := &c.configs[0]; first.Index == 0 {
		if f, ok := first.Config.Member(m.From); ok && f.Incarnation == m.Greet.Incarnation {
			from = first
		}
	}
	members := from.Config.Clone()
	return &members
}

// noteOtherDisk records that a founder has returned with another disk. If most founders
// have, and this server's log is empty, its data directory no longer protects anything.
func (c *Core) noteOtherDisk(m *Message) {
	if !c.empty() || slices.Contains(c.deserted, m.From) {
		return
	}
	c.deserted = append(c.deserted, m.From)
	if c.config().Majority(func(id NodeID) bool { return slices.Contains(c.deserted, id) }) {
		c.event(EventDeserted, m.From, 0, ReasonOtherDisk)
	}
}

// greetIfChanged greets another founder at once if its greeting has shown something
// new. Only a reply to a greeting of this server counts; see Founding.
func (c *Core) greetIfChanged(m *Message) {
	for k := range c.founding.Founders {
		if o := &c.founding.Founders[k]; o.ID == m.From && (o.Disk != m.Greet.Incarnation || o.Told != m.Cluster) {
			c.greet(m.From)
		}
	}
}

// onGreetReply handles GreetReply.
func (c *Core) onGreetReply(m *Message) {
	r := &m.GreetReply
	if a := c.bootsOf(m.From); a != nil && r.ForBoot == c.cfg.Boot {
		a.answered = true
	}
	switch {
	case r.For != c.cfg.Incarnation:
		c.event(EventMessageIgnored, m.From, 0, ReasonOtherDisk)
		return // it was for a data directory that is lost
	case c.unfounded() && !c.founding.Counts(m.From, r.Question):
		return // the sender may have lost its disk since
	case r.Recorded != 0:
		if c.hard.Standing.Blank() { // otherwise the sender still has a log from before a recovery
			c.noteRefused(m, ReasonOtherDisk)
		}
		return
	case r.Removed:
		c.noteRemoved(m.From)
		c.becomeFollower(c.hard.Term, 0, ReasonRemoved) // it may be the leader of an earlier term
		return
	case r.Forgot && r.ForBoot == c.cfg.Boot:
		c.markDamaged(m.From)
		return
	case r.Members != nil && c.outdatedBy(m.From, r.Members):
		return
	case r.Admitted:
		if r.Members != nil && c.hard.Standing.Blank() {
			c.setInitialConfig(r.Members.Clone())
		}
		c.admit(m.Cluster, ReasonEntryCommitted)
	case c.unfounded() && r.Unknown:
		c.noteRefused(m, ReasonNotMember)
		return
	case c.unfounded() && r.Standing != Pledged && m.Cluster != ClusterID{}:
		c.claimed = true // the leader of that cluster will record this disk
	case c.unfounded():
		c.founding.Hear(m.From, r.Incarnation, m.Cluster)
		c.advanceFounding()
	}
	fromLeader := r.Barrier != 0 && r.ForBoot == c.cfg.Boot && c.hard.Standing == Damaged &&
		m.Term == c.hard.Term && m.From == c.leader
	if fromLeader {
		c.barrier = entryID{Index: r.Barrier, Term: m.Term}
	}
	c.learnBase(m, fromLeader)
}

// noteRefused reports that this server must stop. Status then shows the members that
// refused it.
func (c *Core) noteRefused(m *Message, why Reason) {
	if members := m.GreetReply.Members; members != nil && c.empty() {
		c.configs = []configEntry{{Config: members.Clone()}}
	}
	c.event(EventRefusedDisk, m.From, 0, why)
}

// announcementOf returns the latest announcement of a member, or nil.
func (c *Core) announcementOf(id NodeID) *announcement {
	for k := range c.announced {
		if c.announced[k].id == id {
			return &c.announced[k]
		}
	}
	return nil
}

// announce records a member's announcement. Those of other servers are ignored, so the
// list is bounded.
func (c *Core) announce(told announcement) {
	if a := c.announcementOf(told.id); a != nil {
		*a = told
	} else if _, ok := c.config().Member(told.id); ok {
		c.announced = append(c.announced, told)
	}
}

// checkAdmitted admits this server if a committed entry has recorded its disk.
func (c *Core) checkAdmitted() {
	if m, ok := c.committedConfig().Config.Member(c.cfg.Self); ok && m.Incarnation == c.cfg.Incarnation && !c.unfounded() {
		c.admit(c.hard.Cluster, ReasonEntryCommitted)
	}
}

// admit makes this server a full member of a cluster.
func (c *Core) admit(cluster ClusterID, why Reason) {
	if !c.hard.Standing.Blank() {
		return
	}
	h := c.hard
	h.Standing, h.Cluster = Admitted, cluster
	c.setHard(h)
	c.founding, c.baseLost = Founding{}, false
	c.event(EventAdmitted, 0, 0, why)
}

// barrierFor returns the index up to which the log of a damaged server must equal this
// server's to be repaired, or 0 if this server is not the leader. The first call
// discards what the damaged server had acknowledged.
func (c *Core) barrierFor(id NodeID, boot Boot) Index {
	p := c.peer(id)
	if c.role != Leader || p == nil {
		return 0
	}
	if p.damagedBoot != boot {
		c.sessions++
		*p = peer{id: id, session: c.sessions, probing: true, next: c.log.last() + 1,
			uncounted: true, damagedBoot: boot, barrier: c.log.last(),
			answered: p.answered, contactAt: p.contactAt, ackedSent: p.ackedSent}
	}
	return p.barrier
}

// checkRepaired ends the repair of a damaged log once it has reached the barrier.
func (c *Core) checkRepaired() {
	if c.hard.Standing != Damaged || c.barrier.Index == 0 || c.barrier.Term != c.hard.Term ||
		c.verified < c.barrier.Index || c.disk.persisted < c.barrier.Index {
		return
	}
	c.setStanding(Admitted)
	c.repaired = true
	c.event(EventRepaired, c.leader, c.barrier.Index, ReasonEntryCommitted)
}

// recordMembers makes a leader append a configuration that records the disks, addresses
// and levels that members, including itself, have reported. It waits until an entry of
// its term and the latest configuration are committed.
func (c *Core) recordMembers() {
	if c.role != Leader || c.commit < c.lead.firstOfTerm || c.lead.transfer.to != 0 ||
		c.configs[len(c.configs)-1].Index > c.commit {
		return
	}
	now := c.config()
	next := now.Clone()
	changed := false
	note := func(a *announcement) {
		for k := range next.Members {
			m := &next.Members[k]
			if m.ID != a.id || m.Incarnation == a.incarnation && a.matches(m) ||
				m.Incarnation != 0 && m.Incarnation != a.incarnation {
				continue
			}
			m.Incarnation, m.ClientAddr, m.Level = a.incarnation, a.clientAddr, a.level
			if a.peerAddr != "" {
				m.PeerAddr = a.peerAddr
			}
			changed = true
		}
	}
	if c.recorded = c.recorded || c.recordIsCurrent(); !c.recorded {
		note(c.self())
	}
	for k := range c.announced {
		note(&c.announced[k])
	}
	if changed {
		c.appendConfig(&next)
	}
}
