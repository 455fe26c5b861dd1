package raft

// Of two voters, neither can elect a leader alone. But each has every committed entry, so an arbiter may let one of
// them go on without the other. The arbiter takes the place of the missing vote. All else is an ordinary election,
// and an ordinary change that takes effect when it is appended.

// secede begins an election that this server wins by its own vote.
func (c *Core) secede() {
	if c.hard.Standing != Admitted || !c.mayCampaign() || !c.mayBeVoter() {
		return // it may lack committed entries
	}
	c.seceding = true
	c.becomeFollower(c.hard.Term, 0, ReasonNoQuorum)
	c.startElection(ReasonNoQuorum)
}

// leadAlone removes all other members, once a server that secedes has become the leader.
func (c *Core) leadAlone() {
	c.seceding = false
	next := c.config().Clone()
	next.Voters, next.Learners = []NodeID{c.cfg.Self}, nil
	next = next.leaveJoint()
	c.appendConfig(&next)
	c.advanceCommit()
}
