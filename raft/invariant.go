package raft

// must checks a condition that holds regardless of the messages that arrive. If it does
// not hold, the group halts until the process restarts, since continuing could only
// spread the damage.
func (c *Core) must(holds bool, what string) bool {
	if !holds && c.fault == "" {
		c.fault = what
		if c.out != nil {
			c.event(EventFault, 0, c.commit, ReasonFault)
		}
	}
	return holds
}

// checkInvariants checks the properties of Figures 2 and 3 that concern a single
// server. The simulator checks those that concern several.
func (c *Core) checkInvariants() {
	last := c.log.last()
	c.must(c.commit <= last, "the commit index is beyond the end of the log")
	c.must(c.applied <= c.commit, "an entry was applied before it was committed")
	c.must(c.log.base <= c.snap.Index, "the log was cut beyond the newest snapshot")
	c.must(c.log.unloaded() <= c.applied, "an entry has left memory before it was applied")
	c.must(c.snap.Index <= c.applied, "the newest snapshot is beyond the last applied entry")
	c.must(c.disk.persisted <= last, "the persisted index is beyond the end of the log")
	c.must(c.disk.durable <= c.disk.issued, "a write that was never handed out is confirmed")
	c.must(c.verified <= last, "the verified index is beyond the end of the log")
	c.must(c.log.lastTerm() <= c.hard.Term, "the log has an entry of a later term")
	c.must(c.role == Follower || c.hard.Standing == Admitted || c.hard.Standing == Damaged && c.role != Leader,
		"a server with an empty disk is a candidate, or one with a damaged disk is leader")
	c.must(c.role == Follower || c.role == Leader || c.mayBeVoter() || c.askAll, "a server that is not a voter is a candidate")
	if c.role == Leader {
		c.must(c.leader == c.cfg.Self, "a leader follows another server")
		c.must(c.hard.Vote == c.cfg.Self, "a leader did not vote for itself")
		c.must(c.lead.firstOfTerm <= last, "a leader has lost the first entry of its term")
		c.must(c.lead.uncommitted >= 0, "the size of the uncommitted entries is negative")
	} else {
		c.must(c.leader != c.cfg.Self, "a server follows itself")
		c.must(len(c.lead.reads) == 0, "a server that is not the leader has pending reads")
	}
}
