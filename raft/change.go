package raft

import (
	"errors"
	"slices"
)

// Changes of the configuration (§6). A change leads from one configuration to any
// other. If at most one voter differs, every majority of one configuration overlaps
// with every majority of the other, and a single entry is enough (thesis §4.1).
// Otherwise the change goes through joint consensus, in which both majorities decide:
//
//	C_old  →  C_old,new: Voters new, Outgoing old  →  C_new
//
// Once the joint configuration is committed, the leader appends C_new, even if another
// leader began the change. There is one change at a time, and none before the leader
// has committed an entry of its own term (Ongaro's correction of 2015).

// changeWait is a requested change that has no outcome yet.
type changeWait struct {
	waits bool
	tag   uint64
	index Index // of the last entry that it needs so far
}

// With returns the configuration after all the changes, without a joint phase. It
// returns an error if a change is not possible.
func (c *Configuration) With(changes []Change) (Configuration, error) {
	next := c.Clone()
	for k := range changes {
		if err := next.change(&changes[k]); err != nil {
			return Configuration{}, err
		}
	}
	return next, next.Check()
}

// change makes one change.
func (c *Configuration) change(x *Change) error {
	if x.Kind == ChangeSkip {
		c.skip(x.Index)
		return nil
	}
	id := x.Member.ID
	at, found := slices.BinarySearchFunc(c.Members, id, func(m Member, id NodeID) int {
		switch {
		case m.ID < id:
			return -1
		case m.ID > id:
			return 1
		}
		return 0
	})
	switch {
	case x.Kind == ChangeAddLearner || x.Kind == ChangeAddVoter:
		return c.add(x, at, found)
	case !found:
		return errors.New("change: there is no member " + id.String())
	}
	switch x.Kind {
	case ChangePromote:
		if !contains(c.Learners, id) {
			return errors.New("change: " + id.String() + " is not a learner, so it cannot be promoted")
		}
		c.Learners, c.Voters = without(c.Learners, id), with(c.Voters, id)
		c.Members[at].Promote = false
	case ChangeDemote:
		if !contains(c.Voters, id) {
			return errors.New("change: " + id.String() + " is not a voter, so it cannot be demoted")
		}
		c.Voters, c.Learners = without(c.Voters, id), with(c.Learners, id)
	case ChangeRemove:
		c.Voters, c.Learners = without(c.Voters, id), without(c.Learners, id)
		c.removeMember(at)
	case ChangeUpdate:
		c.update(at, &x.Member)
	default:
		return errors.New("change: its kind is unknown")
	}
	return nil
}

// add adds the member in x, which belongs at Members[at]. found means that it is there
// already.
func (c *Configuration) add(x *Change, at int, found bool) error {
	id := x.Member.ID
	switch {
	case found:
		return errors.New("change: " + id.String() + " is already a member")
	case slices.Contains(c.Removed, id):
		return errors.New("change: " + id.String() + " was removed; an id is never used again, so choose another")
	}
	m := x.Member
	m.Incarnation, m.Level = 0, 0 // the new server reports them itself
	m.Priority = min(m.Priority, PriorityMax)
	c.Members = slices.Insert(c.Members, at, m)
	if x.Kind == ChangeAddVoter && x.Force {
		c.Voters = with(c.Voters, id)
		return nil
	}
	c.Members[at].Promote = m.Promote || x.Kind == ChangeAddVoter
	c.Learners = with(c.Learners, id)
	return nil
}

// update sets the priority of Members[at] to that of to, and its name and addresses
// where those of to are not empty.
func (c *Configuration) update(at int, to *Member) {
	m := &c.Members[at]
	for _, p := range []struct{ have, want *string }{
		{&m.Name, &to.Name}, {&m.PeerAddr, &to.PeerAddr}, {&m.ClientAddr, &to.ClientAddr},
	} {
		if *p.want != "" {
			*p.have = *p.want
		}
	}
	m.Priority = min(to.Priority, PriorityMax)
}

// removeMember removes Members[at], and adds its id to Removed.
func (c *Configuration) removeMember(at int) {
	c.Removed = append(c.Removed, c.Members[at].ID)
	if over := len(c.Removed) - removedMax; over > 0 {
		c.Removed = slices.Clone(c.Removed[over:])
	}
	c.Members = slices.Delete(c.Members, at, at+1)
}

// joint returns C_old,new. Servers that are removed remain members until C_new.
func (c *Configuration) joint(next *Configuration) Configuration {
	j := next.Clone()
	j.Outgoing, j.AutoLeave = slices.Clone(c.Voters), true
	j.Removed = slices.Clone(c.Removed)
	for k := range c.Members {
		m := c.Members[k]
		if _, stays := j.Member(m.ID); !stays {
			at := 0
			for at < len(j.Members) && j.Members[at].ID < m.ID {
				at++
			}
			j.Members = slices.Insert(j.Members, at, m)
		}
	}
	return j
}

// leaveJoint returns C_new for C_old,new.
func (c *Configuration) leaveJoint() Configuration {
	next := c.Clone()
	next.Outgoing, next.AutoLeave = nil, false
	for k := len(next.Members) - 1; k >= 0; k-- {
		if id := next.Members[k].ID; !contains(next.Voters, id) && !contains(next.Learners, id) {
			next.removeMember(k)
		}
	}
	return next
}

// differing returns how many ids are in only one of two lists.
func differing(a, b []NodeID) int { return len(a) + len(b) - 2*shared(a, b) }

// with returns ids with id added, in increasing order.
func with(ids []NodeID, id NodeID) []NodeID {
	at, found := slices.BinarySearch(ids, id)
	if found {
		return ids
	}
	return slices.Insert(slices.Clone(ids), at, id)
}

// without returns ids without id.
func without(ids []NodeID, id NodeID) []NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(o NodeID) bool { return o == id })
}

// Level returns the lowest feature level of the members. A voter that has not reported
// its level counts as LevelSingle; a learner will report it before it takes part.
// The result is at least Floor, since a member below that takes no part.
func (c *Configuration) Level() Level {
	lowest := LevelNow
	for k := range c.Members {
		switch m := &c.Members[k]; {
		case m.Level != 0:
			lowest = min(lowest, m.Level)
		case c.votes(m.ID):
			lowest = LevelSingle
		}
	}
	return max(lowest, c.Floor)
}

// changeConfig begins a requested change of the configuration.
func (c *Core) changeConfig(tag uint64, changes []Change) {
	next, why := c.nextConfig(changes)
	if why != ReasonNone {
		c.reject(tag, why)
		return
	}
	if differing(c.config().Voters, next.Voters) > 1 {
		next = c.config().joint(&next)
	}
	c.appendConfig(&next)
	c.lead.change = changeWait{waits: true, tag: tag, index: c.log.last()}
	c.advanceCommit() // a single voter waits for no reply
}

// nextConfig returns the configuration after the changes, or the reason why they cannot
// begin now.
func (c *Core) nextConfig(changes []Change) (Configuration, Reason) {
	switch {
	case c.role != Leader && c.leader == 0:
		return Configuration{}, ReasonNoLeader
	case c.role != Leader:
		return Configuration{}, ReasonNotLeader
	case c.lead.transfer.to != 0:
		return Configuration{}, ReasonTransferring
	case c.commit < c.lead.firstOfTerm:
		return Configuration{}, ReasonNotReady
	case c.configs[len(c.configs)-1].Index > c.commit || len(c.config().Outgoing) > 0:
		return Configuration{}, ReasonChangePending
	}
	next, err := c.config().With(changes)
	switch {
	case err != nil || len(changes) == 0:
		return Configuration{}, ReasonBadChange
	case differing(c.config().Voters, next.Voters) > 1 && c.config().Level() < LevelJoint:
		return Configuration{}, ReasonLevel
	}
	for k := range changes {
		if changes[k].Kind == ChangeSkip && !c.waitsBefore(&changes[k]) {
			return Configuration{}, ReasonNotHeld
		}
	}
	if !c.admittedSuffice(&next) {
		return Configuration{}, ReasonNewcomer
	}
	return next, c.changeRisk(&next, changes)
}

// admittedSuffice reports whether a majority of the next voters have acknowledged
// something in this term. If new servers were needed for a majority, and had no entry
// yet that admits them, no leader could be elected after a failure of this one. So a
// new server must be a learner first.
func (c *Core) admittedSuffice(next *Configuration) bool {
	suffice := next.Majority(func(id NodeID) bool {
		p := c.peer(id)
		return id == c.cfg.Self || p != nil && p.answered && !p.uncounted
	})
	return suffice || differing(c.config().Voters, next.Voters) == 0
}

// changeRisk returns the reason why a change would do harm although it is safe, or
// ReasonNone. Changes with Force are not checked.
func (c *Core) changeRisk(next *Configuration, changes []Change) Reason {
	for k := range changes {
		x := &changes[k]
		if x.Force {
			return ReasonNone
		}
		if p := c.peer(x.Member.ID); x.Kind == ChangePromote && (p == nil || !c.promotable(p) || c.stuck(p.id)) {
			return ReasonNotCaughtUp
		}
	}
	if differing(c.config().Voters, next.Voters) == 0 {
		return ReasonNone
	}
	if !next.Majority(func(id NodeID) bool {
		p := c.peer(id)
		return !c.stuck(id) && (id == c.cfg.Self || p != nil && c.healthy(p))
	}) {
		return ReasonTooFewHealthy
	}
	return ReasonNone
}

// answers reports whether p has answered within an election timeout, and counts towards
// a majority.
func (c *Core) answers(p *peer) bool {
	return p.answered && !p.uncounted && !p.closed && c.now-p.contactAt <= Time(c.AnswerTimeout())
}

// healthy reports whether a new majority may depend on p: it answers, and has done so
// without interruption for healthyAfter.
func (c *Core) healthy(p *peer) bool {
	return c.answers(p) && (p.gapAt == 0 || c.now-p.gapAt >= Time(healthyAfter))
}

// promoteReady promotes the first learner that is to become a voter and has caught up.
func (c *Core) promoteReady() {
	for _, id := range c.config().Learners {
		m, _ := c.config().Member(id)
		if !m.Promote {
			continue
		}
		if next, why := c.nextConfig([]Change{{Kind: ChangePromote, Member: Member{ID: id}}}); why == ReasonNone {
			c.appendConfig(&next)
			return
		}
	}
}

// startCatchUpRound begins a round of replication to a learner if none is in progress
// (thesis §4.2.1).
func (c *Core) startCatchUpRound(p *peer) {
	if p.match >= p.goal && c.log.last() > p.goal {
		p.goal, p.goalAt = c.log.last(), c.now
	}
}

// endCatchUpRound ends the round if p has all entries that were in the log when it
// began. A learner has caught up if the last round was shorter than an election
// timeout, because its promotion then delays commits by no more than that; or if it has
// the whole log.
func (c *Core) endCatchUpRound(p *peer) {
	if p.match < p.goal {
		return
	}
	quick := c.now-p.goalAt <= Time(c.waitMin()) || p.match == c.log.last()
	if quick && !p.caughtUp && contains(c.config().Learners, p.id) {
		c.event(EventCaughtUp, p.id, p.match, ReasonNone)
	}
	p.caughtUp = quick
}

// promotable reports whether the promotion of a learner would do no harm.
func (c *Core) promotable(p *peer) bool {
	return p.caughtUp && c.answers(p) && (p.match >= p.goal || c.now-p.goalAt <= Time(c.waitMin()))
}

// advanceMembership does what a leader must do once the latest configuration is
// committed: it ends joint consensus, steps down if it is no longer a voter, forgets
// removed members, and records what members have reported about themselves.
func (c *Core) advanceMembership() {
	if c.role != Leader || c.commit < c.lead.firstOfTerm {
		return
	}
	if last := &c.configs[len(c.configs)-1]; last.Index <= c.commit {
		switch {
		case last.Config.AutoLeave:
			next := last.Config.leaveJoint()
			c.appendConfig(&next)
			c.lead.change.index = c.log.last()
			c.advanceCommit()
			return
		case !last.Config.votes(c.cfg.Self):
			c.resolveChange()
			c.stepDownRemoved()
			return
		}
		c.resolveChange()
		if c.lead.leaving {
			c.syncPeers()
		}
	}
	c.recordMembers()
}

// resolveChange reports the outcome of the requested change if it is committed.
func (c *Core) resolveChange() {
	if c.lead.change.waits && c.lead.change.index <= c.commit {
		c.outcome(Outcome{Kind: Committed, Tag: c.lead.change.tag, Index: c.lead.change.index, Leader: c.leader})
		c.lead.change = changeWait{}
	}
}

// failChange reports that the outcome of the requested change is unknown: the next
// leader may complete it or overwrite it.
func (c *Core) failChange(why Reason) {
	if c.lead.change.waits {
		c.outcome(Outcome{Kind: Unknown, Tag: c.lead.change.tag, Index: c.lead.change.index,
			Reason: why, Leader: c.leader})
	}
}

// stepDownRemoved makes a leader step down if it is not a voter in the committed
// configuration (§6). Until then it has led the cluster without counting itself. The
// best follower is asked to start an election at once.
func (c *Core) stepDownRemoved() {
	if to := c.bestSuccessor(); to != 0 {
		c.event(EventTransferSent, to, 0, ReasonRemoved)
		c.send(Message{Kind: KindTimeoutNow, To: to})
	}
	c.becomeFollower(c.hard.Term, 0, ReasonRemoved)
}
