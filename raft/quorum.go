package raft

import "slices"

// decided counts the votes of all voters. won means that a majority of Voters, and of
// Outgoing during joint consensus, votes yes; lost means that this has become
// impossible (§5.2, §6).
func (c *Configuration) decided(vote func(NodeID) (yes, no bool)) (won, lost bool) {
	won, lost = majority(c.Voters, vote)
	if len(c.Outgoing) > 0 {
		w, l := majority(c.Outgoing, vote)
		won, lost = won && w, lost || l
	}
	return won, lost
}

// Majority reports whether is(id) holds for a majority of Voters, and of Outgoing
// during joint consensus.
func (c *Configuration) Majority(is func(NodeID) bool) bool {
	won, _ := c.decided(func(id NodeID) (yes, no bool) { return is(id), false })
	return won
}

// majority is like decided, but for one list of voters.
func majority(voters []NodeID, vote func(NodeID) (yes, no bool)) (won, lost bool) {
	need := len(voters)/2 + 1
	yeses, noes := 0, 0
	for _, id := range voters {
		yes, no := vote(id)
		if yes {
			yeses++
		} else if no {
			noes++
		}
	}
	return yeses >= need, noes > len(voters)-need
}

// reached returns the largest value that a majority of the voters has reached; during
// joint consensus, that majorities of both Voters and Outgoing have reached.
func (c *Configuration) reached(value func(NodeID) uint64) uint64 {
	v := reachedBy(c.Voters, value)
	if len(c.Outgoing) > 0 {
		v = min(v, reachedBy(c.Outgoing, value))
	}
	return v
}

// reachedBy is like reached, but for one list of voters.
func reachedBy(voters []NodeID, value func(NodeID) uint64) uint64 {
	var room [membersMax]uint64
	values := room[:0]
	for _, id := range voters {
		values = append(values, value(id))
	}
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// votes reports whether id is in Voters or Outgoing.
func (c *Configuration) votes(id NodeID) bool {
	return contains(c.Voters, id) || contains(c.Outgoing, id)
}

// contains reports whether an increasing list contains id.
func contains(ids []NodeID, id NodeID) bool {
	_, ok := slices.BinarySearch(ids, id)
	return ok
}

// has reports whether id is a member.
func (c *Configuration) has(id NodeID) bool {
	_, ok := c.Member(id)
	return ok
}

// Member returns the member with an id, and whether there is one.
func (c *Configuration) Member(id NodeID) (Member, bool) {
	for k := range c.Members {
		if c.Members[k].ID == id {
			return c.Members[k], true
		}
	}
	return Member{}, false
}

// answeredSince returns the latest time, on the eager clock, such that a majority has
// answered a message that was sent then or later; but not before the election of this
// leader, so that there is time for the first replies. Members with damaged disks count,
// since no other server could be elected without them, and only a leader can repair them.
func (c *Core) answeredSince() Time {
	return max(c.lead.since, Time(c.config().reached(func(id NodeID) uint64 {
		if id == c.cfg.Self {
			return uint64(c.eager)
		}
		if p := c.peer(id); p != nil && p.answered {
			return uint64(p.ackedSent)
		}
		return 0
	})))
}

// quorumSince returns the start of the time in which a majority must answer.
func (c *Core) quorumSince() Time { return max(c.answeredSince()+c.pairPatience(), c.lead.graceAt) }

// pairPatience returns Config.PairPatience if this server is one of two voters, and otherwise 0.
func (c *Core) pairPatience() Time {
	if c.cfg.PairPatience <= 0 || len(c.config().Voters) != 2 || !contains(c.config().Voters, c.cfg.Self) {
		return 0
	}
	return Time(c.cfg.PairPatience)
}

// checkQuorum makes the leader step down if no majority has answered for an election
// timeout: it could commit nothing, and its clients should look for another leader
// (thesis §6.2). If its process was suspended, it has sent nothing meanwhile; so it
// first sends one round of heartbeats, and steps down if that is not answered.
func (c *Core) checkQuorum(slept Duration) {
	if c.eager-c.quorumSince() <= Time(c.AnswerTimeout()) {
		return
	}
	if since := c.answeredSince(); slept > 2*c.cfg.Heartbeat && since != c.lead.graceFor {
		c.lead.graceAt, c.lead.graceFor = c.eager, since
		c.sendHeartbeats()
		return
	}
	c.becomeFollower(c.hard.Term, 0, ReasonNoQuorum)
}
