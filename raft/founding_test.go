package raft

import (
	"slices"
	"testing"
)

// events returns how many events of a kind a server has reported.
func (c *cluster) events(id NodeID, kind EventKind) (n int) {
	for _, e := range c.trace {
		if e.Kind == kind && e.Node == id {
			n++
		}
	}
	return n
}

// wipe replaces the disk of a server that is down by an empty one.
func (c *cluster) wipe(id NodeID) {
	n := c.node(id)
	n.disk, n.files = Restored{}, nil
	n.cfg.Incarnation += 1000
}

// Goal: a cluster is founded when all founders have exchanged messages, and not before.
// Method: start four of five servers, and the fifth some seconds later.
func TestFounding_NeedsAllFounders(t *testing.T) {
	c := newCluster(t, 5)
	for id := NodeID(1); id <= 4; id++ {
		c.start(id)
	}
	c.pass(3000)
	for id := NodeID(1); id <= 4; id++ {
		if n := c.node(id).core; !n.Standing().Blank() || n.Term() != 0 {
			t.Fatalf("server %d: standing %d, term %d", id, n.Standing(), n.Term())
		}
		if s := c.node(id).core.Status(); !slices.Equal(s.Awaited, []NodeID{5}) {
			t.Fatalf("server %d waits for %v", id, s.Awaited)
		}
	}
	c.start(5)
	l := c.elect()
	c.until("all belong to one cluster", 500, func() bool {
		return !slices.ContainsFunc(c.nodes, func(n *node) bool {
			return n.core.Standing() != Admitted || n.core.hard.Cluster != l.core.hard.Cluster || n.core.hard.Cluster == ClusterID{}
		})
	})
}

// Goal: a single server founds a cluster only if Config.Found is set, once. Method:
// start it without and with it, and again with another empty disk.
func TestFounding_AloneOnlyAtACommand(t *testing.T) {
	c := newCluster(t, 1)
	n := c.node(1)
	n.cfg.Found = false
	c.start(1)
	c.pass(3000)
	if n.core.Standing() != Fresh {
		t.Fatal("it has founded a cluster by itself")
	}
	c.crash(1)
	n.cfg.Found = true
	c.start(1)
	l := c.elect()
	was := l.core.hard.Cluster
	c.crash(1)
	n.cfg.Found = false // it is not set for a restart
	c.start(1)
	if c.elect().core.hard.Cluster != was {
		t.Fatal("a restart changed the cluster")
	}
}

// Goal: if two of three disks are lost, the two servers never found a cluster that
// replaces the third one's. Method: start both with empty disks before the third, again
// and again.
func TestFounding_EmptyMajorityReplacesNothing(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	for k := range 20 {
		c.propose(l, uint64(k+1), "kept")
	}
	c.pass(200)
	whole := l.id%3 + 1
	for id := NodeID(1); id <= 3; id++ {
		c.crash(id)
		if id != whole {
			c.wipe(id)
		}
	}
	for range 4 {
		for id := NodeID(1); id <= 3; id++ {
			if id != whole {
				c.start(id)
			}
		}
		c.pass(1000)
		for id := NodeID(1); id <= 3; id++ {
			if id != whole {
				if !c.node(id).core.Standing().Blank() {
					t.Fatalf("server %d founded another cluster", id)
				}
				c.crash(id)
			}
		}
	}
	c.start(whole)
	c.start(whole%3 + 1)
	c.until("the new disk is refused", 1000, func() bool { return c.events(whole%3+1, EventRefusedDisk) > 0 })
	if n := c.node(whole); int(n.core.log.last()) < 20 {
		t.Fatalf("of 20 entries %d are left", n.core.log.last())
	}
}

// Goal: a founder that has not learned that the cluster is founded is part of a
// majority as soon as it returns. Method: after it has confirmed the list it receives
// no replies. The two others continue, and one of them crashes.
func TestFounding_LateFounderMakesAMajority(t *testing.T) {
	c := newCluster(t, 3)
	late := c.node(3)
	c.drop = func(m *Message) bool { return m.To == 3 && m.Kind == KindGreetReply && late.core.Standing() == Pledged }
	l := c.startAll().elect()
	if late.core.Standing() != Pledged {
		t.Fatalf("the standing of the third is %d", late.core.Standing())
	}
	c.propose(l, 1, "x")
	c.pass(300)
	c.crash(late.id)
	c.crash(3 - l.id)
	c.drop = nil
	c.start(late.id)
	c.until("two of three commit", 5000, func() bool {
		l := c.leader()
		return l != nil && late.core.Standing() == Admitted && late.core.commit >= l.core.lead.firstOfTerm
	})
	if late.core.hard.Cluster != l.core.hard.Cluster {
		t.Fatal("it joined another cluster")
	}
}

// tell delivers the answer of another server to a question.
func (c *Core) tell(out *Output, from NodeID, r GreetReply, told ClusterID) {
	c.Step(c.now+1, Input{Kind: InputReceive, Message: &Message{Group: 1, Kind: KindGreetReply, From: from, To: 1, Cluster: told, GreetReply: r}}, out)
}

// Goal: no cluster is founded by answers that are late or were not asked for. Method: a
// server with a new disk receives answers from all others that they are empty: for its
// previous disk, to questions that it has not asked or that an earlier process has
// asked, and answers that were overtaken.
func TestFounding_OnlyAnswersInOrderCount(t *testing.T) {
	f, out := voter(t, HardState{})
	before := f.founding.Asked
	f.Step(f.now+1, Input{Kind: InputWake}, out)
	asked := f.founding.Asked
	for _, from := range []NodeID{2, 3} {
		f.tell(out, from, GreetReply{Question: asked, For: 7, Incarnation: 50}, ClusterID{})
		f.tell(out, from, GreetReply{Question: asked + 1, For: f.cfg.Incarnation, Incarnation: 50}, ClusterID{})
		f.tell(out, from, GreetReply{Question: before, For: f.cfg.Incarnation, Incarnation: 50}, ClusterID{})
	}
	if f.founding.Founders[1].Disk != 0 || f.founding.Founders[2].Disk != 0 {
		t.Fatal("an answer to another disk, to no question, or to an earlier process counts")
	}
	f.tell(out, 2, GreetReply{Question: asked, For: f.cfg.Incarnation, Incarnation: 52}, ClusterID{})
	f.tell(out, 2, GreetReply{Question: asked - 1, For: f.cfg.Incarnation, Incarnation: 51}, ClusterID{})
	if got := f.founding.Founders[1].Disk; got != 52 {
		t.Fatalf("the disk of server 2 is taken for %d; an answer to an earlier question was the last to arrive", got)
	}
	f.tell(out, 2, GreetReply{Question: asked, For: f.cfg.Incarnation, Incarnation: 51, Standing: Admitted, Admitted: true}, ClusterID{4})
	if f.hard.Standing != Fresh {
		t.Fatal("it belongs to the cluster of a disk that was lost since")
	}
}

// Goal: a list that was confirmed remains valid, whatever configuration the server is
// started with later. Method: after it has confirmed a list of three, start it with two
// founders, and then alone with Config.Found.
func TestFounding_ToldListStays(t *testing.T) {
	c := newCluster(t, 3)
	c.drop = func(m *Message) bool { return m.Kind == KindGreetReply && m.Cluster != ClusterID{} }
	n := c.startAll().node(1)
	c.until("it has told a list", 1000, func() bool { return n.core.Standing() == Pledged && n.disk.Hard.Standing == Pledged })
	for _, id := range []NodeID{1, 2, 3} {
		c.crash(id)
	}
	for _, voters := range [][]NodeID{{1, 2}, {1}} {
		n.cfg.Initial = Configuration{Voters: voters}
		for _, id := range voters {
			n.cfg.Initial.Members = append(n.cfg.Initial.Members, Member{ID: id})
		}
		n.cfg.Found = len(voters) == 1
		c.start(1)
		c.pass(1000)
		if s := n.core.Status(); s.Standing != Pledged || !slices.Equal(s.Awaited, []NodeID{2, 3}) {
			t.Fatalf("started with %v its standing is %d, and it waits for %v", voters, s.Standing, s.Awaited)
		}
		c.crash(1)
	}
}

// Goal: two clusters exchange nothing. Method: a member of one, with its disk, is given
// the addresses of the other.
func TestFounding_ForeignClusterIsRefused(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	c.propose(l, 1, "ours")
	c.pass(200)
	f := c.node(l.id%3 + 1)
	c.crash(f.id)
	other := f.disk
	other.Hard.Cluster, other.Hard.Term = ClusterID{9}, 50
	other.Entries = []Entry{{Index: 1, Term: 50, Kind: EntryNoop}, {Index: 2, Term: 50, Kind: EntryCommand, Data: []byte("theirs")}}
	f.disk = other
	c.start(f.id)
	c.pass(3000)
	if l := c.leader(); l == nil || l.core.Term() >= 50 || !slices.Equal(l.commands(), []string{"ours"}) {
		t.Fatal("the other cluster's term or log came in")
	}
	if len(f.disk.Entries) != 2 || string(f.disk.Entries[1].Data) != "theirs" {
		t.Fatal("the other cluster's log was changed")
	}
	if n := c.events(l.id, EventForeign); n != 1 {
		t.Errorf("the leader told %d times of the foreign server", n)
	}
	if n := c.events(f.id, EventForeign); n == 0 || n > 2 {
		t.Errorf("the foreign server told %d times of the others", n)
	}
}

// Goal: a server with an empty disk that is a member of a cluster founds no other one.
// Method: the leader of a cluster sends messages to two of three founders of another.
func TestFounding_ClaimedServerFoundsNothing(t *testing.T) {
	f, out := voter(t, HardState{})
	f.Step(f.now+1, Input{Kind: InputReceive, Message: &Message{Group: 1, Kind: KindHeartbeat, From: 9, To: 1, Term: 4, Cluster: ClusterID{4}}}, out)
	for k := range f.founding.Founders {
		f.founding.Founders[k].Disk = 5
	}
	f.Step(f.now+Time(Second), Input{Kind: InputWake}, out)
	if f.hard.Standing != Fresh || !f.claimed {
		t.Fatalf("standing %d, claimed %v", f.hard.Standing, f.claimed)
	}
}

// Goal: a founder reports if its data directory no longer protects anything. Method:
// the two others lose their disks before anything was written.
func TestFounding_DesertedFounderSaysSo(t *testing.T) {
	c := newCluster(t, 3).startAll()
	c.until("one is admitted", 3000, func() bool {
		return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.core.Standing() == Admitted })
	})
	first := c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.core.Standing() == Admitted })]
	c.tick() // the founding becomes durable
	for _, n := range c.nodes {
		c.crash(n.id)
		if n != first {
			c.wipe(n.id)
		}
	}
	c.startAll()
	c.until("it says so", 1000, func() bool { return c.events(first.id, EventDeserted) == 1 })
}

// Goal: founders that have lost their disks found no cluster beside members that joined
// later. Method: three of five lose their disks, and have only each other in their
// initial configuration.
func TestFounding_RestsUntilOlderMembersHaveSpoken(t *testing.T) {
	for _, rest := range []Duration{0, Second} {
		c := newCluster(t, 5).startAll()
		c.settle()
		for id := NodeID(1); id <= 3; id++ {
			c.crash(id)
			c.wipe(id)
			n := c.node(id)
			n.cfg.Initial = Configuration{Members: n.cfg.Initial.Members[:3], Voters: n.cfg.Initial.Voters[:3]}
			n.cfg.FoundingRest = rest
		}
		c.pass(1000)
		for id := NodeID(1); id <= 3; id++ {
			c.start(id)
		}
		c.pass(3000)
		if founded := c.node(1).core.Standing() == Admitted; founded != (rest == 0) {
			t.Errorf("after a rest of %d ms they have founded another cluster: %v", rest/Millisecond, founded)
		}
	}
}

// Goal: with QuickAlone the only voter leads soon after a restart, and one of several still waits for
// its leader. Method: restart both kinds, and let less than an election timeout pass.
func TestStart_OnlyVoterDoesNotWait(t *testing.T) {
	for n, want := range map[int]Role{1: Leader, 3: Follower} {
		c := newCluster(t, n)
		c.node(1).cfg.Found = n == 1
		c.startAll().elect()
		for _, x := range c.nodes {
			c.crash(x.id)
		}
		c.node(1).cfg.QuickAlone = true
		c.start(1)
		c.pass(100)
		if got := c.node(1).core.role; got != want {
			t.Errorf("one of %d has the role %v", n, got)
		}
	}
}
