package raft

// A follower learns the commit index from each AppendEntries and heartbeat. After a commit the
// leader sends an extra heartbeat, since followers may wait for it. They do not answer it. But a client
// that proposes one command after the other would pay for that with more messages, although its next command
// brings the same news a moment later. So with Config.CommitDelay, while commands follow commits
// that closely, the heartbeat waits that long for an AppendEntries to replace it.
//
// Only messages are delayed, which the network may do as well, so safety does not depend on this.

// commitNews is what a leader keeps about telling one peer of commits.
type commitNews struct {
	awaited Index // the peer's clients wait until it knows this index to be committed
	due     Time  // when a delayed heartbeat is sent; 0 if none is
}

// stream is what a leader knows of the pace of its own clients.
type stream struct {
	until   Time // a command that is proposed before then follows the latest commit closely
	flowing bool // the latest command did
}

// tellCommit sends p the commit index if it lacks it, now or after Config.CommitDelay.
func (c *Core) tellCommit(p *peer) {
	awaited := max(p.news.awaited, c.lead.firstOfTerm, c.configs[len(c.configs)-1].Index)
	switch {
	case min(c.commit, p.match) <= p.commitSent:
	case !c.lead.stream.flowing || p.commitSent < awaited:
		c.sendHeartbeat(p)
	case p.news.due == 0:
		p.news.due = c.now + Time(c.cfg.CommitDelay)
	}
}

// awaitCommit notes that clients of a member wait until it knows index i to be committed.
func (c *Core) awaitCommit(id NodeID, i Index) {
	if p := c.peer(id); p != nil {
		p.news.awaited = max(p.news.awaited, i)
		c.tellCommit(p)
	}
}

// tellDueCommits sends the delayed heartbeats that are due.
func (c *Core) tellDueCommits() {
	for k := range c.lead.peers {
		if p := &c.lead.peers[k]; p.news.due != 0 && p.news.due <= c.now {
			c.sendHeartbeat(p)
		}
	}
}

// nextCommitNews returns when a delayed heartbeat is due, or Never.
func (c *Core) nextCommitNews() Time {
	next := Never
	for k := range c.lead.peers {
		if due := c.lead.peers[k].news.due; due != 0 {
			next = min(next, due)
		}
	}
	return next
}

// hashCommitNews adds the state of this file to d, if it has any effect.
func (c *Core) hashCommitNews(d *digest) {
	if c.cfg.CommitDelay == 0 {
		return
	}
	d.word(uint64(max(0, c.lead.stream.until-c.now)))
	d.flag(c.lead.stream.flowing)
	for k := range c.lead.peers {
		news := c.lead.peers[k].news
		d.word(uint64(news.awaited))
		d.flag(news.due != 0)
		d.word(uint64(max(0, news.due-c.now)))
	}
}
