package raft

import "testing"

// Goal: a change of the voters relies on no stuck member, be it the leader, and such a member can be removed.
func TestVerdict_GuardsChanges(t *testing.T) {
	c, l := withLevel(t, 3, LevelNow)
	a, b := l.id%3+1, (l.id+1)%3+1
	for k, stuck := range []NodeID{l.id, a} {
		c.step(l, Input{Kind: InputVerdict, Stuck: []NodeID{stuck}})
		c.refused(l, uint64(k+1), ReasonTooFewHealthy, Change{Kind: ChangeRemove, Member: Member{ID: b}})
	}
	c.mustChange(l, 3, Change{Kind: ChangeRemove, Member: Member{ID: a}})
}

// Goal: a stuck voter is neither the heir nor the successor, although it has the whole log.
func TestVerdict_AvoidsAStuckSuccessor(t *testing.T) {
	c, l := withLevel(t, 3, LevelNow)
	for _, stuck := range []NodeID{l.id%3 + 1, (l.id+1)%3 + 1} {
		c.step(l, Input{Kind: InputVerdict, Stuck: []NodeID{stuck}})
		if c.pass(200); c.heirOf(l).id == stuck || l.core.bestSuccessor() != l.core.heir {
			t.Errorf("%d is stuck, %d is the heir, and %d the successor", stuck, l.core.heir, l.core.bestSuccessor())
		}
	}
}

func TestVerdict_KeepsALeaderWithAStalledDisk(t *testing.T) {
	c, l := withLevel(t, 3, LevelNow)
	c.step(l, Input{Kind: InputVerdict, Stay: true})
	l.diskSlow = true
	c.propose(l, 1, "x")
	if c.pass(3000); c.leader() != l {
		t.Fatal("the leader has given way")
	}
	c.step(l, Input{Kind: InputVerdict})
	c.until("another leader", 200, func() bool { return c.leader() != nil && c.leader() != l })
}

// Goal: a leader that has resigned leaves the election to the others, but stands again if they cannot hold one.
func TestResign_LeavesTheElectionToOthers(t *testing.T) {
	c, l := withLevel(t, 3, LevelNow)
	for range 20 {
		old := l
		c.step(old, Input{Kind: InputResign})
		if l = c.rest(); l == old {
			t.Fatal("it was elected again")
		}
	}
	c.drop = func(m *Message) bool { return m.Kind == KindRequestVote && m.From != l.id }
	c.step(l, Input{Kind: InputResign})
	c.until("its return", 5000, func() bool { return c.leader() == l })
}

// Goal: no verdict prevents an election for good.
func TestVerdict_AbstainsForAWhile(t *testing.T) {
	c, l := withLevel(t, 3, LevelNow)
	for _, n := range c.nodes {
		c.step(n, Input{Kind: InputVerdict, Abstain: true})
	}
	c.crash(l.id)
	if c.pass(2000); c.leader() != nil {
		t.Fatal("a server has campaigned")
	}
	c.until("a leader", 2000, func() bool { return c.leader() != nil })
}

// Goal: a follower that cannot even store its term learns what is committed, and counts for nothing.
func TestFeed_ReachesAFollowerWithoutADisk(t *testing.T) {
	c, old := withLevel(t, 3, LevelNow)
	old.diskSlow = true
	c.propose(old, 1, "x")
	c.until("another leader", 3000, func() bool { return c.leader() != nil && c.leader() != old })
	l := c.leader()
	c.propose(l, 2, "y")
	c.pass(200)
	had := old.core.commit
	for _, after := range []Index{l.core.commit + 1, l.core.commit, had} {
		c.step(l, Input{Kind: InputFeed, Peer: old.id, Index: after})
		c.step(old, Input{Kind: InputFeed, Peer: l.id, Index: after})
	}
	if c.pass(10); had == l.core.commit || old.core.commit != l.core.commit || l.core.peer(old.id).answered {
		t.Errorf("its commit index has gone from %d to %d of %d, or it has answered", had, old.core.commit, l.core.commit)
	}
}
