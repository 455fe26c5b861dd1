package raft

import "testing"

// countMessages counts the messages that are delivered from now on.
func (c *cluster) countMessages() *int {
	n := new(int)
	c.drop = func(*Message) bool { *n++; return false }
	return n
}

// awaitRead reads at a server, and returns how long that took.
func (c *cluster) awaitRead(n *node, tag uint64) Duration {
	began := c.now
	c.read(n, tag)
	c.until("the read", 1000, func() bool { o, ok := n.outcome(tag); return ok && o.Kind == ReadReady })
	return Duration(c.now - began)
}

// Goal: a read asks a bare majority, and the others do not look lossy. Method: count the messages of 200 reads,
// without those of the periodic heartbeats.
func TestRead_CostsFewMessages(t *testing.T) {
	for _, want := range []struct{ voters, leader, follower int }{{3, 2, 2}, {5, 4, 6}} {
		c := newCluster(t, want.voters).startAll()
		l := c.settle()
		c.pass(1000)
		for n, each := range map[*node]int{l: want.leader, c.node(l.id%3 + 1): want.follower} {
			began, sent := c.now, c.countMessages()
			for tag := range uint64(200) {
				c.awaitRead(n, tag+1)
			}
			periodic := 2 * (want.voters - 1) * (2 + int(Duration(c.now-began)/DefaultHeartbeat))
			if *sent < 200*each-periodic || *sent > 200*each+periodic {
				t.Errorf("%d voters: %d messages for 200 reads at server %d; %d leads", want.voters, *sent, n.id, l.id)
			}
		}
		for _, p := range l.core.lead.peers {
			if p.link.loss != 0 || p.lost {
				t.Errorf("server %d seems to lose %d rounds of a million", p.id, p.link.loss)
			}
		}
	}
}

// Goal: a voter that falls silent delays one read by a fraction of the heartbeat, and one that dies by no wait at all.
func TestRead_SilentVoterDelaysLittle(t *testing.T) {
	for _, dies := range []bool{false, true} {
		c := newCluster(t, 3).startAll()
		l := c.settle()
		c.pass(1000)
		usual := c.awaitRead(l, 1)
		c.until("a round", 100, func() bool { return l.core.lead.heartbeatAt-c.now == Time(DefaultHeartbeat-5*Millisecond) })
		quick := l.core.lead.peers[0]
		if !quick.quick {
			quick = l.core.lead.peers[1]
		}
		began, most := c.now, usual+DefaultHeartbeat/narrowPerBeat+Millisecond
		c.read(l, 2)
		if c.byClose = dies; dies {
			most = usual + Millisecond
		}
		c.crash(quick.id)
		c.until("the read", 100, func() bool { _, ok := l.outcome(2); return ok })
		took := Duration(c.now - began)
		if next := c.awaitRead(l, 3); took <= usual || took > most || next != usual {
			t.Errorf("dies: %v; reads take %v, then %v, then %v", dies, usual, took, next)
		}
	}
}

// Goal: a ReadIndex of another term, or of a process that has not counted, waits for a round.
func TestRead_OnlyAVoterOfTheTermConfirmsItself(t *testing.T) {
	for name, change := range map[string]func(*Message){
		"":                func(*Message) {},
		"an earlier term": func(m *Message) { m.Term-- },
		"a later term":    func(m *Message) { m.Term++ },
		"another process": func(m *Message) { m.Boot += 100 },
	} {
		c := newCluster(t, 3).startAll()
		l := c.settle()
		c.pass(1000)
		f := c.node(l.id%3 + 1)
		m := Message{Group: 1, Kind: KindReadIndex, From: f.id, To: l.id, Boot: f.boot, Term: l.core.Term()}
		change(&m)
		c.step(l, Input{Kind: InputReceive, Message: &m})
		if waits := len(l.core.lead.reads) > 0; waits != (name != "") {
			t.Errorf("%q: the read waits: %v", name, waits)
		}
	}
}

// Goal: a follower stops confirming its own reads when it learns of its damage, before the leader does.
func TestRead_DamagedFollowerClaimsNoTerm(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.pass(1000)
	f := c.node(l.id%3 + 1)
	c.step(f, Input{Kind: InputReceive, Message: &Message{Group: 1, Kind: KindGreetReply, From: f.id%3 + 1, To: f.id,
		Cluster: f.core.hard.Cluster, GreetReply: GreetReply{For: f.cfg.Incarnation, ForBoot: f.boot, Forgot: true}}})
	c.read(f, 1)
	c.step(l, Input{Kind: InputReceive, Message: &c.wire[len(c.wire)-1]})
	if f.core.hard.Standing != Damaged || len(l.core.lead.reads) != 1 {
		t.Errorf("the follower is %v, and %d reads wait", f.core.hard.Standing, len(l.core.lead.reads))
	}
}

// Goal: the news of a commit gets no reply. Method: count the messages of one command between two heartbeats.
func TestCommitNews_GetsNoReply(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.pass(1000)
	c.until("a round", 100, func() bool { return l.core.lead.heartbeatAt-c.now == Time(DefaultHeartbeat-5*Millisecond) })
	sent := c.countMessages()
	c.propose(l, 1, "x")
	c.pass(20)
	if f := c.node(l.id%3 + 1); *sent != 6 || f.core.commit != l.core.log.last() {
		t.Errorf("%d messages, and a follower has committed %d of %d", *sent, f.core.commit, l.core.log.last())
	}
}

// Goal: only a leader without other voters reads alone, and only once it has committed in its term.
// Method: restart one voter, and take a cluster from two voters to one and back.
func TestSoleCommit_NeedsTheOnlyVoter(t *testing.T) {
	c := newCluster(t, 2).startAll()
	l := c.settle()
	other := c.node(l.id%2 + 1)
	expect := func(when string, want Index) {
		t.Helper()
		if got := l.core.SoleCommit(); got != want || other.core.SoleCommit() != 0 {
			t.Errorf("%s: %d at the leader and %d at the other; want %d and 0", when, got, other.core.SoleCommit(), want)
		}
	}
	expect("two voters", 0)
	c.mustChange(l, 1, Change{Kind: ChangeDemote, Member: member(other.id)})
	expect("beside a learner", l.core.commit)
	c.crash(l.id)
	c.start(l.id)
	c.until("it leads again", 5000, func() bool { return l.core.role == Leader })
	if l.core.commit == 0 || l.core.commit >= l.core.lead.firstOfTerm {
		t.Fatalf("the commit index is %d, and the term begins at %d", l.core.commit, l.core.lead.firstOfTerm)
	}
	expect("before a commit in its term", 0)
	c.pass(1000)
	expect("after that", l.core.commit)
	c.change(l, 2, Change{Kind: ChangePromote, Member: member(other.id)})
	c.until("the promotion is appended", 1000, func() bool { return l.core.config().votes(other.id) })
	expect("with a second voter in the log", 0)
}

// Goal: a lost message delays a read with a note by a few heartbeats, not until its deadline.
func TestRead_LostNoteIsRepeated(t *testing.T) {
	for _, kind := range []MessageKind{KindReadIndex, KindReadIndexReply} {
		c := newCluster(t, 3).startAll()
		f, sent := c.node(c.settle().id%3+1), 0
		c.drop = func(m *Message) bool {
			if m.Kind == kind {
				sent++
			}
			return m.Kind == kind && sent == 1
		}
		began := c.now
		c.step(f, Input{Kind: InputRead, Tag: 1, Note: "lease"})
		c.until("an outcome", 1000, func() bool { _, ok := f.outcome(1); return ok })
		if o, _ := f.outcome(1); o.Kind != ReadReady || sent != 2 || Duration(c.now-began) > 4*DefaultHeartbeat {
			t.Errorf("%v was sent %d times in %v: %+v", kind, sent, Duration(c.now-began), o)
		}
	}
}

// Goal: the copy of a note takes no further place at a leader that waits for a majority.
func TestRead_RepeatedNoteWaitsOnce(t *testing.T) {
	c := newCluster(t, 5).startAll()
	l := c.settle()
	c.pass(1000)
	f := c.node(l.id%5 + 1)
	c.step(f, Input{Kind: InputRead, Tag: 1, Note: "lease"})
	f.core.forwarded[0].repeatAt = c.now
	asked := 0
	c.drop = func(m *Message) bool {
		if m.Kind == KindReadIndex {
			asked++
		}
		return m.Kind == KindHeartbeatReply
	}
	if c.pass(70); asked < 2 || len(l.core.lead.reads) != 1 {
		t.Errorf("%d requests, and %d waiting reads", asked, len(l.core.lead.reads))
	}
}
