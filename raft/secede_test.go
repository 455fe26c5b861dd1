package raft

import (
	"slices"
	"testing"
)

// newPair returns two voters that have committed the command "kept". The follower does not know of that commit.
func newPair(t *testing.T) (c *cluster, leader, follower *node) {
	c = newCluster(t, 2).startAll()
	leader = c.settle()
	follower = c.node(3 - leader.id)
	c.propose(leader, 1, "kept")
	c.until("both have the entry", 100, func() bool { return follower.core.log.last() == leader.core.log.last() })
	c.cut[[2]NodeID{leader.id, follower.id}] = true
	c.until("it is committed", 100, func() bool { return slices.Contains(leader.commands(), "kept") })
	c.isolate(leader.id)
	if slices.Contains(follower.commands(), "kept") {
		t.Fatal("the follower knows of the commit")
	}
	return c, leader, follower
}

// thirdOf restores all links, and adds the learner 3 to the cluster of a leader.
func (c *cluster) thirdOf(leader *node) *node {
	c.heal()
	c.change(leader, 3, Change{Kind: ChangeAddLearner, Member: Member{ID: 3, Name: "n3"}})
	c.pass(10)
	n := c.join(leader)
	if c.pass(1000); n.core.Standing() != Admitted {
		c.t.Fatal("the learner is not admitted")
	}
	return n
}

// secede has a server secede, and checks that it then commits as the only member, in a new term and with its log.
func (c *cluster) secede(n *node) {
	c.t.Helper()
	term := n.core.Term()
	c.step(n, Input{Kind: InputSecede})
	c.until("it leads", 10, func() bool { return n.core.Role() == Leader })
	c.propose(n, 2, "alone")
	c.until("it commits", 10, func() bool { return slices.Contains(n.commands(), "alone") })
	got := n.core.committedConfig().Config
	if len(got.Members) != 1 || !slices.Equal(got.Voters, []NodeID{n.id}) || len(got.Outgoing) != 0 {
		c.t.Fatalf("its configuration is %+v", got)
	}
	if n.core.Term() != term+1 || !slices.Contains(n.commands(), "kept") {
		c.t.Fatalf("it has gone from term %d to %d, and applied %q", term, n.core.Term(), n.commands())
	}
}

// Goal: either of a pair goes on with all committed entries. It does so in a new term, since a client lease gets a
// whole TTL only from the leader of one.
func TestSecede_GoesOnInANewTerm(t *testing.T) {
	for _, role := range []Role{Leader, Follower, PreCandidate} {
		c, leader, n := newPair(t)
		if role == Leader {
			n = leader
		}
		c.until("it has the role", 10_000, func() bool { return n.core.Role() == role })
		c.secede(n)
	}
}

// Goal: a secession ends a change that is under way, and removes the learners too.
func TestSecede_InAChange(t *testing.T) {
	for name, row := range map[string]struct {
		changes func(partner NodeID) []Change
		joint   bool
	}{
		"a learner is added": {changes: func(NodeID) []Change {
			return []Change{{Kind: ChangeAddLearner, Member: Member{ID: 4, Name: "n4"}}}
		}},
		"the partner is replaced": {joint: true, changes: func(partner NodeID) []Change {
			return []Change{
				{Kind: ChangePromote, Member: Member{ID: 3}}, {Kind: ChangeDemote, Member: Member{ID: partner}},
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c, leader, follower := newPair(t)
			c.thirdOf(leader)
			c.isolate(leader.id)
			c.change(leader, 4, row.changes(follower.id)...)
			latest := leader.core.configs[len(leader.core.configs)-1]
			if latest.Index <= leader.core.commit || (len(latest.Config.Outgoing) > 0) != row.joint {
				t.Fatalf("the latest configuration is %+v, after %+v", latest, leader.outcomes)
			}
			c.secede(leader)
		})
	}
}

// Goal: a server that may lack committed entries does not secede.
func TestSecede_NeedsAWholeLog(t *testing.T) {
	for name, server := range map[string]func(c *cluster, leader, follower *node) *node{
		"its disk is damaged": func(c *cluster, _, n *node) *node {
			c.crash(n.id)
			n.disk.Damaged, n.disk.Entries = true, n.disk.Entries[:len(n.disk.Entries)-1]
			c.start(n.id)
			return n
		},
		"it is a learner": func(c *cluster, leader, _ *node) *node {
			n := c.thirdOf(leader)
			c.isolate(n.id)
			return n
		},
	} {
		c, leader, follower := newPair(t)
		n := server(c, leader, follower)
		term := n.core.Term()
		c.step(n, Input{Kind: InputSecede})
		if c.pass(100); n.core.Role() == Leader || n.core.Term() != term {
			t.Errorf("%s, but it has the role %d in term %d", name, n.core.Role(), n.core.Term())
		}
	}
}

// Goal: a server leads alone only once its vote is durable, however long that takes, and stays alone after a restart.
func TestSecede_WaitsForItsDisk(t *testing.T) {
	c, _, n := newPair(t)
	n.diskSlow = true
	c.step(n, Input{Kind: InputSecede})
	if c.pass(5000); n.core.Role() != Candidate || len(n.core.config().Members) != 2 {
		t.Fatalf("it has the role %d and the configuration %+v", n.core.Role(), n.core.config())
	}
	n.diskSlow = false
	c.until("it commits", 10, func() bool { return slices.Contains(n.commands(), "kept") })
	c.pass(10)
	c.crash(n.id)
	c.start(n.id)
	c.until("it leads again", 3000, func() bool { return n.core.Role() == Leader })
}

// Goal: once the link is back, the old partner neither deposes the server that has seceded, nor commits anything.
func TestSecede_PartnerCannotDisturb(t *testing.T) {
	for _, led := range []bool{true, false} {
		for _, apart := range []int{0, 5000} {
			c, partner, n := newPair(t)
			if !led {
				partner, n = n, partner
			}
			c.propose(partner, 3, "stray")
			c.secede(n)
			term := n.core.Term()
			c.pass(apart)
			c.heal()
			c.pass(5000)
			stray := slices.Contains(slices.Concat(n.commands(), partner.commands()), "stray")
			if stray || n.core.Role() != Leader || n.core.Term() != term || partner.core.Role() == Leader {
				t.Errorf("after %d ms apart, it has the role %d in term %d, and its partner has applied %q",
					apart, n.core.Role(), n.core.Term(), partner.commands())
			}
		}
	}
}

// Goal: a secession is used once. A server that has taken a partner again needs its vote.
func TestSecede_IsUsedOnce(t *testing.T) {
	c, _, n := newPair(t)
	c.secede(n)
	c.thirdOf(n)
	c.change(n, 4, Change{Kind: ChangePromote, Member: Member{ID: 3}})
	c.pass(10)
	c.isolate(n.id)
	c.until("it steps down", 10_000, func() bool { return n.core.Role() != Leader })
	term := n.core.Term()
	if c.pass(5000); n.core.Role() == Leader || n.core.Term() != term || len(n.core.config().Voters) != 2 {
		t.Errorf("it has the role %d in term %d, and %+v", n.core.Role(), n.core.Term(), n.core.config())
	}
}
