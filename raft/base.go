package raft

import "errors"

// The base of a log that was never cut is the first configuration: the founders with their
// incarnations. It is in no entry, so replication does not bring it back if damage takes it. The
// server then starts with Config.Initial, which serves only to reach the others. That list has no
// incarnations, and an operator may have changed it. A leader that relied on it would repair no
// member, and would admit a second disk under a founder's id.
//
// So the server is no candidate, and takes no first entry, until it has a base again:
//
//   - The id of the cluster is the digest of the founders and their disks. A configuration with
//     that digest is the first one, whichever member sends it.
//   - If all have lost it, each rebuilds it from Config.Initial and the disks that the others
//     report. The digest shows whether the result is right.
//   - The base of the leader's log is good for that log, whatever its digest.
//   - A leader that has cut its log sends a snapshot, which has a configuration.
//
// A log that has lost its only snapshot is empty too, and begins with that snapshot's
// configuration. Its server may be a candidate. As a follower it takes the base of the leader's log
// before the first entry, so that both have the same members at each index.
//
// A leader of a release that sends no base is followed without one. That holds for its term only.

// errNoMembers is the error of New if neither the disk nor Config.Initial names a member.
var errNoMembers = errors.New("raft: damage has erased the list of members from the log; " +
	"start a founder with the list of all founders, and replace any other member like one that has lost its disk")

// lostAll reports whether damage has left this server's log empty.
func (c *Core) lostAll() bool { return c.hard.Standing == Damaged && c.empty() }

// awaitsBase reports whether this server has lost the configuration that its log begins with.
func (c *Core) awaitsBase() bool { return c.baseLost && c.lostAll() }

// baseFor returns the base of this log for a damaged greeter. It returns nil if the greeter knows
// a later configuration, or if this server no longer has its base.
func (c *Core) baseFor(g *Greet) *Configuration {
	if g.Member != 0 || c.configs[0].Index != 0 {
		return nil
	}
	base := c.configs[0].Config.Clone()
	return &base
}

// learnBase takes a lost base from a GreetReply. fromLeader says whether the reply is from the
// leader of the current term.
func (c *Core) learnBase(m *Message, fromLeader bool) {
	r := &m.GreetReply
	if r.Members != nil && (c.lostAll() && fromLeader || c.awaitsBase() && c.foundedBy(r.Members)) {
		c.setInitialConfig(r.Members.Clone())
		c.founding.Founders = nil
	}
	c.rebuildBase(m.From, r.Incarnation)
}

// rebuildBase records the disk of a member, and restores a lost base once all disks are known.
func (c *Core) rebuildBase(from NodeID, disk Incarnation) {
	if !c.awaitsBase() {
		return
	}
	c.founding.Hear(from, disk, ClusterID{})
	if first := c.foundersConfig(); c.foundedBy(&first) {
		c.setInitialConfig(first)
		c.founding.Founders = nil
	}
}

// foundedBy reports whether the members of a configuration, with their disks, founded this cluster.
func (c *Core) foundedBy(config *Configuration) bool {
	var f Founding
	for _, m := range config.Members {
		f.Add(m.ID, m.Incarnation)
	}
	return f.list() == c.hard.Cluster
}
