package raft

import "testing"

func (c *cluster) read(n *node, tag uint64) { c.step(n, Input{Kind: InputRead, Tag: tag}) }

// Goal: the index of a read covers every write that was acknowledged before, on the
// leader and on followers.
func TestRead_CoversAcknowledgedWrites(t *testing.T) {
	c := newCluster(t, 5).startAll()
	l := c.elect()
	c.propose(l, 1, "x")
	c.until("commit", 100, func() bool { _, ok := l.outcome(1); return ok })
	committed, _ := l.outcome(1)
	f := c.node(l.id%5 + 1)
	for k, n := range []*node{l, f} {
		tag := uint64(100 + k)
		c.read(n, tag)
		if o, ok := n.outcome(tag); ok {
			t.Fatalf("answered without asking anybody: %+v", o)
		}
		c.until("answer", 50, func() bool { _, ok := n.outcome(tag); return ok })
		if o, _ := n.outcome(tag); o.Kind != ReadReady || o.Index < committed.Index {
			t.Fatalf("read answered %+v, the write is at %d", o, committed.Index)
		}
	}
}

// Goal: an old leader serves no read after another one was elected (cases 67 to 69).
// Method: isolate it, write on the new one, and read on the old one.
func TestRead_OldLeaderAnswersNone(t *testing.T) {
	c := newCluster(t, 5).startAll()
	old := c.elect()
	c.pass(100)
	c.isolate(old.id)
	c.read(old, 1)
	c.until("another leader", 3000, func() bool {
		if o, ok := old.outcome(1); ok && o.Kind == ReadReady {
			t.Fatalf("the isolated leader answered %+v", o)
		}
		l := c.leader()
		return l != nil && l != old
	})
	c.until("the read fails", 1000, func() bool { o, ok := old.outcome(1); return ok && o.Kind == ReadFailed })
}

// Goal: replies to a round of heartbeats that began before the read do not confirm it
// (case 68). Method: delay the replies to the read's own round.
func TestRead_NeedsARoundBegunAfterIt(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	c.pass(100)
	asked := l.core.round
	c.drop = func(m *Message) bool { return m.Kind == KindHeartbeatReply && m.HeartbeatReply.Round > asked }
	c.read(l, 1)
	c.pass(100)
	if o, ok := l.outcome(1); ok {
		t.Fatalf("answered %+v with rounds up to %d", o, asked)
	}
	c.drop = nil
	c.until("answer", 200, func() bool { o, ok := l.outcome(1); return ok && o.Kind == ReadReady })
}

// Goal: reads that arrive during a round share the next one.
func TestRead_RoundsAreShared(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	c.pass(100)
	before := l.core.round
	for tag := uint64(1); tag <= 100; tag++ {
		c.read(l, tag)
	}
	c.until("all answered", 50, func() bool { _, ok := l.outcome(100); return ok })
	if rounds := l.core.round - before; rounds > 3 {
		t.Fatalf("%d rounds for 100 reads", rounds)
	}
}

// Goal: if the leader's answer is lost, a follower's read fails, and can be repeated.
func TestRead_LostAnswerFails(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	f := c.node(l.id%3 + 1)
	c.drop = func(m *Message) bool { return m.Kind == KindReadIndexReply }
	c.read(f, 1)
	c.until("failure", 400, func() bool { o, ok := f.outcome(1); return ok && o.Kind == ReadFailed && o.Reason == ReasonTimeout })
}

// Goal: learners can read, but their replies confirm no round (case 74). Method:
// isolate the leader from the other voters, but not from the learners.
func TestRead_LearnersAskAndDoNotCount(t *testing.T) {
	c := newCluster(t, 5)
	for _, n := range c.nodes {
		n.cfg.LeaseReads = true
		n.cfg.Initial = n.cfg.Initial.Clone()
		n.cfg.Initial.Voters, n.cfg.Initial.Learners = []NodeID{1, 2, 3}, []NodeID{4, 5}
	}
	c.startAll()
	l := c.elect()
	c.pass(200)
	c.propose(l, 1, "x")
	c.until("commit", 100, func() bool { _, ok := l.outcome(1); return ok })
	written, _ := l.outcome(1)
	learner := c.node(4)
	c.read(learner, 2)
	c.until("answer", 100, func() bool { _, ok := learner.outcome(2); return ok })
	if o, _ := learner.outcome(2); o.Kind != ReadReady || o.Index < written.Index {
		t.Fatalf("the learner got %+v; %d is committed", o, written.Index)
	}
	for id := NodeID(1); id <= 3; id++ {
		if id != l.id {
			c.isolateFrom(l.id, id)
		}
	}
	c.pass(5) // messages on their way arrive
	c.read(l, 3)
	c.read(learner, 4)
	c.pass(150)
	if end := l.core.leaseEnd(); end > c.now {
		t.Fatalf("with its learners alone it has a lease until %d, at %d", end, c.now)
	}
	for _, n := range []*node{l, learner} {
		for tag := uint64(3); tag <= 4; tag++ {
			if o, ok := n.outcome(tag); ok && o.Kind == ReadReady {
				t.Fatalf("server %d reads %+v without a majority of voters", n.id, o)
			}
		}
	}
}

// Goal: an answer of an old leader, or to another read, is ignored (case 69). Method:
// forward a read, end the term, and then deliver the answer.
func TestRead_AnswerOfAnOldLeaderIsIgnored(t *testing.T) {
	v, out := voter(t, HardState{Term: 3, Standing: Admitted}, 1)
	receive := func(m Message) {
		m.Group, m.To = 1, 1
		v.Step(Time(Second), Input{Kind: InputReceive, Message: &m}, out)
	}
	receive(Message{Kind: KindHeartbeat, From: 2, Term: 3})
	v.Step(Time(Second), Input{Kind: InputRead, Tag: 7}, out)
	if len(out.Send) != 1 || out.Send[0].Kind != KindReadIndex || out.Send[0].To != 2 {
		t.Fatalf("asked %+v", out.Send)
	}
	id := out.Send[0].ReadIndex.ID
	receive(Message{Kind: KindReadIndexReply, From: 2, Term: 3, ReadIndexReply: ReadIndexReply{ID: id + 1, Index: 1}})
	receive(Message{Kind: KindReadIndexReply, From: 2, Term: 2, ReadIndexReply: ReadIndexReply{ID: id, Index: 1}})
	if len(out.Outcomes) != 0 {
		t.Fatalf("an answer of an earlier term, or to another question, ends it: %+v", out.Outcomes)
	}
	receive(Message{Kind: KindHeartbeat, From: 3, Term: 4}) // another leader
	if len(out.Outcomes) != 1 || out.Outcomes[0].Kind != ReadFailed {
		t.Fatalf("at the end of the term it got %+v", out.Outcomes)
	}
	receive(Message{Kind: KindReadIndexReply, From: 2, Term: 3, ReadIndexReply: ReadIndexReply{ID: id, Index: 1}})
	if len(out.Outcomes) != 0 {
		t.Fatalf("the late answer counts, too: %+v", out.Outcomes)
	}
}

// Goal: during joint consensus a round needs majorities of both the old and the new
// voters (case 74). Method: set the configuration directly, and let one majority
// answer.
func TestRead_JointConfigurationNeedsBothMajorities(t *testing.T) {
	for _, silent := range [][]NodeID{{2, 3}, {4, 5}, {}} {
		c := newCluster(t, 5)
		for _, n := range c.nodes {
			n.cfg.Initial = n.cfg.Initial.Clone()
			n.cfg.Initial.Voters, n.cfg.Initial.Outgoing = []NodeID{1, 4, 5}, []NodeID{1, 2, 3}
			n.cfg.Draw = func(least, most Duration) Duration { return most }
		}
		c.node(1).cfg.Draw = func(least, most Duration) Duration { return least }
		c.startAll()
		l := c.elect()
		c.pass(200)
		if l.id != 1 || len(l.core.config().Outgoing) == 0 {
			t.Fatalf("server %d leads %+v", l.id, l.core.config())
		}
		c.isolate(silent...)
		c.pass(5)
		c.read(l, 1)
		c.pass(100)
		o, ok := l.outcome(1)
		if got := ok && o.Kind == ReadReady; got != (len(silent) == 0) {
			t.Errorf("without the answers of %v: %+v", silent, o)
		}
		c.heal()
		c.until("the read ends", 1000, func() bool { _, ok := l.outcome(1); return ok })
	}
}

// Goal: a single follower's reads cannot fill the leader's memory. Method: it forwards
// thousands while no round is answered, and most are refused at once.
func TestRead_OneFollowerMayAskForFew(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	for id := range uint64(5000) {
		c.step(l, Input{Kind: InputReceive, Message: &Message{Group: 1, Cluster: l.core.hard.Cluster, Kind: KindReadIndex,
			From: l.id%3 + 1, To: l.id, Term: l.core.Term(), ReadIndex: ReadIndex{ID: id}}})
	}
	if n := len(l.core.lead.reads); n != followerReadsMax {
		t.Errorf("%d wait, want %d", n, followerReadsMax)
	}
}

// Goal: when a leader steps down, its failed reads name the new leader. Method: a
// pending read, and then a higher term.
func TestRead_FailureDoesNotNameTheOldLeader(t *testing.T) {
	c, out := voter(t, HardState{Standing: Admitted})
	lead(t, c, out)
	c.Step(c.now, Input{Kind: InputRead, Tag: 3}, out)
	tell(c, out, c.now, Message{Kind: KindHeartbeat, From: 2, Term: 9})
	if len(out.Outcomes) != 1 || out.Outcomes[0].Kind != ReadFailed || out.Outcomes[0].Leader != 2 {
		t.Fatalf("outcomes %+v", out.Outcomes)
	}
}

// Goal: learners confirm no read, not even their own (case 74).
func TestRead_LearnersDoNotConfirm(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.mustChange(l, 1, Change{Kind: ChangeAddLearner, Member: member(4)})
	n := c.join(l)
	c.until("the learner follows", 500, func() bool { return l.core.promotable(l.core.peer(4)) })
	for id := NodeID(1); id <= 3; id++ {
		if id != l.id {
			c.crash(id)
		}
	}
	c.pass(1)
	c.step(l, Input{Kind: InputRead, Tag: 9})
	c.pass(100)
	if o, ok := l.outcome(9); ok && o.Kind == ReadReady {
		t.Error("a learner's answer confirmed a read")
	}
	c.step(n, Input{Kind: InputRead, Tag: 10})
	c.pass(1000)
	if o, ok := n.outcome(10); !ok || o.Kind != ReadFailed {
		t.Errorf("the learner's own read ended with %+v, %v", o, ok)
	}
}

// Goal: reads that are pending when a leader steps down fail (case 69).
func TestRead_WaitingWhenTheLeaderStepsDownFails(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.elect()
	c.isolate(l.id)
	c.step(l, Input{Kind: InputRead, Tag: 5})
	c.until("it ends", 2000, func() bool { _, ok := l.outcome(5); return ok })
	if o, _ := l.outcome(5); o.Kind != ReadFailed {
		t.Errorf("it ended with %+v", o)
	}
}

// Goal: a new leader answers no read before an entry of its term is committed (thesis §6.4).
// Method: heartbeats are answered, while the replies to AppendEntries are lost.
func TestRead_WaitsForTheFirstCommit(t *testing.T) {
	c := newCluster(t, 3).startAll()
	c.drop = func(m *Message) bool { return m.Kind == KindAppendReply }
	c.until("a leader", 3000, func() bool { return c.leader() != nil })
	l := c.leader()
	c.read(l, 1)
	c.pass(10)
	f := c.node(l.id%3 + 1)
	c.read(f, 1)
	c.pass(50)
	for _, n := range []*node{l, f} {
		if o, ok := n.outcome(1); ok || l.core.commit != 0 {
			t.Fatalf("answered %+v at commit index %d", o, l.core.commit)
		}
	}
	c.drop = nil
	c.until("the answer", 500, func() bool { o, ok := l.outcome(1); return ok && o.Kind == ReadReady && o.Index > 0 })
}
