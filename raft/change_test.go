package raft

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"veche/internal/dev/testenv"
)

func member(id NodeID) Member { return Member{ID: id, Name: fmt.Sprint("n", id)} }

// changed waits for the outcome of a change, and returns it.
func (c *cluster) changed(n *node, tag uint64) Outcome {
	c.t.Helper()
	c.until(fmt.Sprint("the change has its outcome"), 2000, func() bool { _, ok := n.outcome(tag); return ok })
	o, _ := n.outcome(tag)
	return o
}

// settle waits until the members are recorded, which is so soon after a start, and
// returns the leader.
func (c *cluster) settle() *node {
	c.t.Helper()
	c.elect()
	c.until("the members are recorded", 3000, func() bool {
		l := c.leader()
		return l != nil && l.core.configs[len(l.core.configs)-1].Index <= l.core.commit &&
			!slices.ContainsFunc(l.core.config().Members, func(m Member) bool { return m.Incarnation == 0 })
	})
	return c.leader()
}

func (c *cluster) mustChange(n *node, tag uint64, changes ...Change) {
	c.t.Helper()
	c.change(n, tag, changes...)
	if o := c.changed(n, tag); o.Kind != Committed {
		c.t.Fatalf("the change ended with %d: %s", o.Kind, o.Reason)
	}
}

// refused requests a change that must be rejected for the given reason.
func (c *cluster) refused(n *node, tag uint64, want Reason, changes ...Change) {
	c.t.Helper()
	c.change(n, tag, changes...)
	if o, ok := n.outcome(tag); !ok || o.Kind != Rejected || o.Reason != want {
		c.t.Errorf("the change ended with %d, %s; want: %s", o.Kind, o.Reason, want)
	}
}

func (c *cluster) told(kind EventKind, id NodeID) bool {
	return slices.ContainsFunc(c.trace, func(e Event) bool { return e.Kind == kind && e.Node == id })
}

// Goal: a voter is replaced step by step while clients write, without an election.
// Method: add a learner, which catches up and is promoted, and remove the old voter.
func TestChange_ReplaceAVoterUnderLoad(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.write(l, 100, 20)
	term := l.core.Term()
	old := c.node(l.id%3 + 1)
	c.mustChange(l, 1, Change{Kind: ChangeAddLearner, Member: member(4)})
	c.refused(l, 2, ReasonNotCaughtUp, Change{Kind: ChangePromote, Member: member(4)})
	n := c.join(l)
	c.write(l, 200, 20)
	c.until("the learner has caught up", 500, func() bool { return c.told(EventCaughtUp, l.id) && c.equal(l, n) })
	if v := l.core.config().Voters; slices.Contains(v, 4) {
		t.Fatalf("the voters are %v before the promotion", v)
	}
	c.mustChange(l, 3, Change{Kind: ChangePromote, Member: member(4)})
	c.mustChange(l, 4, Change{Kind: ChangeRemove, Member: member(old.id)})
	c.write(l, 300, 20)
	if l.core.Role() != Leader || l.core.Term() != term {
		t.Error("the leader changed")
	}
	c.until("the old one knows", 200, func() bool { return c.told(EventRemoved, old.id) })
	if got := l.core.config(); slices.Contains(got.Voters, old.id) || !slices.Contains(got.Voters, 4) || got.has(old.id) {
		t.Errorf("the configuration is %+v", got)
	}
}

// Goal: a change of several voters goes through joint consensus, which ends by itself.
// Both majorities decide meanwhile (§6; case 48).
func TestChange_JointAndAutomaticLeave(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.write(l, 100, 5)
	c.mustChange(l, 1, Change{Kind: ChangeAddLearner, Member: member(4)}, Change{Kind: ChangeAddLearner, Member: member(5)})
	c.join(l)
	c.join(l)
	c.until("both have caught up", 500, func() bool {
		return l.core.promotable(l.core.peer(4)) && l.core.promotable(l.core.peer(5))
	})
	var gone []Change
	for id := NodeID(1); id <= 3; id++ {
		if id != l.id {
			gone = append(gone, Change{Kind: ChangeRemove, Member: member(id)})
		}
	}
	all := append(gone, Change{Kind: ChangePromote, Member: member(4)}, Change{Kind: ChangePromote, Member: member(5)})
	c.change(l, 2, all...)
	if conf := l.core.config(); len(conf.Outgoing) != 3 || !conf.AutoLeave || len(conf.Members) != 5 {
		t.Fatalf("the configuration in force is %+v, not joint", conf)
	}
	if o := c.changed(l, 2); o.Kind != Committed {
		t.Fatalf("the change ended with %d: %s", o.Kind, o.Reason)
	}
	want := Configuration{Voters: []NodeID{l.id, 4, 5}}
	if conf := l.core.config(); !slices.Equal(conf.Voters, want.Voters) || len(conf.Outgoing) > 0 || len(conf.Members) != 3 || conf.AutoLeave {
		t.Errorf("the configuration is %+v", conf)
	}
	c.write(l, 300, 5)
}

// Goal: during joint consensus neither majority commits alone (§6).
func TestChange_JointNeedsBothMajorities(t *testing.T) {
	for _, dead := range [][]NodeID{{2, 3}, {4, 5}} {
		c := newCluster(t, 5)
		conf := Configuration{Voters: []NodeID{1, 4, 5}, Outgoing: []NodeID{1, 2, 3}, AutoLeave: true}
		for id := NodeID(1); id <= 5; id++ {
			conf.Members = append(conf.Members, member(id))
		}
		for _, n := range c.nodes {
			n.cfg.Initial = conf
			n.cfg.Draw = func(least, most Duration) Duration {
				if n.id == 1 {
					return least
				}
				return most
			}
		}
		c.startAll()
		c.pass(20) // they found the cluster together
		for _, id := range dead {
			c.crash(id)
		}
		c.pass(2000)
		if l := c.leader(); l != nil {
			t.Errorf("without %v, %d was elected", dead, l.id)
		}
		for _, id := range dead {
			c.start(id)
		}
		l := c.settle()
		c.until("the joint configuration is left", 500, func() bool {
			return len(l.core.committedConfig().Config.Outgoing) == 0
		})
	}
}

// Goal: if the leader crashes at any moment of a joint change, the next leader
// completes the change or never had it, and joint consensus always ends (case 48).
func TestChange_LeaderDiesInTheMiddle(t *testing.T) {
	inherited := 0
	for after := range 12 {
		c := newCluster(t, 5).startAll()
		l := c.settle()
		var changes []Change
		for id := NodeID(1); id <= 5 && len(changes) < 2; id++ {
			if id != l.id {
				changes = append(changes, Change{Kind: ChangeDemote, Member: member(id)})
			}
		}
		c.change(l, 1, changes...)
		c.pass(after)
		c.crash(l.id)
		if len(c.node(l.id%5+1).core.config().Outgoing) > 0 {
			inherited++
		}
		var next *node
		c.until(fmt.Sprint("another leads, after ", after), 5000, func() bool {
			next = nil
			for _, n := range c.nodes {
				if n.core != nil && n.core.Role() == Leader && n.core.commit >= n.core.lead.firstOfTerm {
					next = n
				}
			}
			return next != nil
		})
		c.until("no joint configuration", 1000, func() bool { return len(next.core.committedConfig().Config.Outgoing) == 0 })
		c.start(l.id)
		c.until("the old leader agrees", 2000, func() bool {
			return l.core.configs[len(l.core.configs)-1].Index == next.core.configs[len(next.core.configs)-1].Index
		})
	}
	if inherited == 0 {
		t.Error("no crash left a joint configuration behind")
	}
}

// Goal: a leader that is removed manages the cluster until that is committed, transfers
// its leadership at once, and learns that it was removed (case 49).
func TestChange_RemovalOfTheLeader(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.write(l, 100, 5)
	c.change(l, 1, Change{Kind: ChangeRemove, Member: member(l.id)})
	if o := c.changed(l, 1); o.Kind != Committed {
		t.Fatalf("the change ended with %d: %s", o.Kind, o.Reason)
	}
	at := c.now
	var next *node
	c.until("another leads", 2000, func() bool {
		next = nil
		for _, n := range c.nodes {
			if n != l && n.core.Role() == Leader {
				next = n
			}
		}
		return next != nil
	})
	if took := Duration(c.now - at); took > 20*Millisecond {
		t.Errorf("there was no leader for %d ms", took/Millisecond)
	}
	if !c.told(EventRemoved, l.id) || l.core.Role() == Leader {
		t.Error("the removed leader does not know it")
	}
	c.write(next, 200, 5)
	term := next.core.Term()
	c.pass(3000) // its process continues, and starts no election
	if next.core.Role() != Leader || next.core.Term() != term {
		t.Error("the removed leader disturbed the others")
	}
}

// Goal: a server that was removed while it was isolated causes no election when it
// returns, and learns that it was removed (case 50).
func TestChange_RemovedServerLearnsAndIsQuiet(t *testing.T) {
	c := newCluster(t, 4).startAll()
	l := c.settle()
	away := c.node(l.id%4 + 1)
	c.isolate(away.id)
	c.mustChange(l, 1, Change{Kind: ChangeRemove, Member: member(away.id)})
	term := l.core.Term()
	c.pass(2000)
	c.heal()
	c.until("it knows", 2000, func() bool { return c.told(EventRemoved, away.id) })
	c.pass(2000)
	if l.core.Role() != Leader || l.core.Term() != term {
		t.Error("it disturbed the others")
	}
}

// Goal: a removed learner learns that it was removed, too.
func TestChange_RemovedLearnerLearns(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.mustChange(l, 1, Change{Kind: ChangeAddLearner, Member: member(4)})
	n := c.join(l)
	c.until("it follows", 500, func() bool { return n.core.Leader() == l.id && n.core.hard.Standing == Admitted })
	c.isolate(n.id)
	c.mustChange(l, 2, Change{Kind: ChangeRemove, Member: member(4)})
	c.heal()
	c.until("it knows", 2000, func() bool { return c.told(EventRemoved, n.id) })
}

// Goal: a learner that starts long after it was added catches up even if there are no
// writes, so that no round of replication begins. Method: let time pass between its
// addition and its start.
func TestChange_LearnerCatchesUpWithAnIdleCluster(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.mustChange(l, 1, Change{Kind: ChangeAddLearner, Member: member(4)})
	c.pass(2000)
	c.join(l)
	c.until("the leader sees it", 1000, func() bool { return c.told(EventCaughtUp, l.id) })
	c.mustChange(l, 2, Change{Kind: ChangePromote, Member: member(4)})
}

// Goal: a change is refused during another one, before the first commit of the term, if
// too few voters are healthy, or if it is not possible (cases 45, 46, 51).
func TestChange_Refusals(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	f := c.node(l.id%3 + 1)
	c.refused(f, 1, ReasonNotLeader, Change{Kind: ChangeAddLearner, Member: member(9)})
	c.refused(l, 2, ReasonBadChange)
	c.refused(l, 3, ReasonBadChange, Change{Kind: ChangeAddLearner, Member: member(f.id)})
	c.refused(l, 4, ReasonBadChange, Change{Kind: ChangePromote, Member: member(f.id)})
	c.refused(l, 5, ReasonBadChange, Change{Kind: ChangeRemove, Member: member(77)})
	c.refused(l, 6, ReasonBadChange, Change{Kind: 99, Member: member(f.id)})
	c.crash(f.id)
	c.pass(700)
	other := c.node((l.id+1)%3 + 1)
	c.refused(l, 7, ReasonTooFewHealthy, Change{Kind: ChangeRemove, Member: member(other.id)})
	c.mustChange(l, 13, Change{Kind: ChangeAddVoter, Member: member(9)}) // harmless, since it never starts
	if v := l.core.config().Voters; len(v) != 3 {
		t.Errorf("a server that was never started makes the voters %v", v)
	}
	c.change(l, 8, Change{Kind: ChangeDemote, Member: member(other.id), Force: true})
	c.refused(l, 9, ReasonChangePending, Change{Kind: ChangeAddLearner, Member: member(10)})
	if _, ok := l.outcome(8); ok {
		t.Error("one of two committed a change")
	}
	c.start(f.id) // before the leader steps down without a majority
	if o := c.changed(l, 8); o.Kind != Committed {
		t.Errorf("the forced change ended with %d", o.Kind)
	}
	c.until("it keeps up", 5000, func() bool { return l.core.promotable(l.core.peer(other.id)) })
	c.mustChange(l, 14, Change{Kind: ChangePromote, Member: member(other.id)})
	c.mustChange(l, 10, Change{Kind: ChangeRemove, Member: member(9)})
	c.refused(l, 11, ReasonBadChange, Change{Kind: ChangeAddLearner, Member: member(9)}) // an id is never used again
	c.crash(l.id)
	var next *node
	c.until("another leads, and has committed nothing yet", 3000, func() bool {
		for _, n := range c.nodes[:3] {
			if n.core != nil && n.core.Role() == Leader && n.core.commit < n.core.lead.firstOfTerm {
				next = n
			}
		}
		return next != nil
	})
	c.refused(next, 12, ReasonNotReady, Change{Kind: ChangeAddLearner, Member: member(10)})
}

// Goal: no change relies on a server that has just crashed or is unstable. Method: a
// server crashes, starts, and answers again; a while later it is accepted.
func TestChange_CountsOnNobodyWhoComesAndGoes(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	f, other := c.node(l.id%3+1), c.node((l.id+1)%3+1)
	c.byClose = true
	without := Change{Kind: ChangeDemote, Member: member(other.id)}
	c.crash(f.id)
	c.pass(10) // its connections have closed
	c.refused(l, 1, ReasonTooFewHealthy, without)
	c.start(f.id)
	c.pass(1000)
	c.refused(l, 2, ReasonTooFewHealthy, without)
	c.pass(int(healthyAfter / Millisecond))
	c.mustChange(l, 3, without)
}

// Goal: a cluster grows from one server to three, and shrinks to one, even if the
// others have crashed (cases 24, 52).
func TestChange_OneToThreeAndBack(t *testing.T) {
	c := newCluster(t, 1).startAll()
	l := c.settle()
	c.write(l, 100, 3)
	c.mustChange(l, 10, Change{Kind: ChangeAddLearner, Member: member(2)})
	c.refused(l, 9, ReasonNewcomer, Change{Kind: ChangePromote, Member: member(2), Force: true})
	n := c.join(l)
	c.until("the second has caught up", 500, func() bool { return l.core.promotable(l.core.peer(2)) })
	c.mustChange(l, 1, Change{Kind: ChangePromote, Member: member(2)})
	c.until("the second has all", 500, func() bool { return c.equal(l, n) && n.core.hard.Standing == Admitted })
	c.mustChange(l, 2, Change{Kind: ChangeAddLearner, Member: member(3)})
	c.join(l)
	c.until("the third has caught up", 500, func() bool { return l.core.promotable(l.core.peer(3)) })
	c.mustChange(l, 3, Change{Kind: ChangePromote, Member: member(3)})
	c.write(l, 200, 3)
	c.crash(3)
	c.pass(700)
	c.mustChange(l, 4, Change{Kind: ChangeRemove, Member: member(3)})
	c.crash(2)
	c.mustChange(l, 5, Change{Kind: ChangeRemove, Member: member(2)})
	c.write(l, 300, 3)
}

// Goal: joint changes are refused until the programs of all members support them. Until
// then, voters can be changed one by one.
func TestChange_LowestLevelDecides(t *testing.T) {
	c := newCluster(t, 5)
	c.node(2).cfg.Level = LevelSingle
	c.startAll()
	l := c.settle()
	c.until("all are recorded", 500, func() bool { return l.core.config().Member0(5).Level != 0 && l.core.config().Member0(2).Level != 0 })
	c.pass(100)
	var two []Change
	for id := NodeID(3); id <= 5 && len(two) < 2; id++ {
		if id != l.id {
			two = append(two, Change{Kind: ChangeDemote, Member: member(id)})
		}
	}
	c.refused(l, 1, ReasonLevel, two...)
	c.mustChange(l, 2, two[0])
	if got := l.core.Status().Level; got != LevelSingle {
		t.Errorf("the cluster's level is %d", got)
	}
	c.crash(2)
	c.node(2).cfg.Level = LevelJoint // upgraded
	c.start(2)
	c.until("the upgrade is known", 1000, func() bool { l = c.leader(); return l != nil && l.core.Status().Level == LevelJoint })
	c.pass(50)
	c.mustChange(l, 3, Change{Kind: ChangePromote, Member: two[0].Member, Force: true}, Change{Kind: ChangeDemote, Member: two[1].Member})
}

// Member0 returns a member that is known to be there.
func (c *Configuration) Member0(id NodeID) Member {
	m, _ := c.Member(id)
	return m
}

// Goal: a configuration that is deleted from the log is no longer in force, even after
// a restart (case 47).
func TestChange_RolledBackOnTruncation(t *testing.T) {
	c := newCluster(t, 3).startAll()
	old := c.settle()
	c.isolate(old.id)
	c.change(old, 1, Change{Kind: ChangeAddLearner, Member: member(9)})
	if !old.core.config().has(9) {
		t.Fatal("it is not in force on append")
	}
	c.pass(5)
	c.crash(old.id)
	c.start(old.id)
	if !old.core.config().has(9) {
		t.Fatal("it is not in force after a restart")
	}
	c.until("another leads", 3000, func() bool { l := c.leader(); return l != nil && l != old })
	c.heal()
	c.until("it is rolled back", 2000, func() bool { return !old.core.config().has(9) })
}

// Goal: a snapshot that was taken during joint consensus contains the entire joint
// configuration, so that its receiver can complete the change as a leader (cases 58,
// 66).
func TestChange_SnapshotHoldsTheJointConfiguration(t *testing.T) {
	conf := Configuration{Voters: []NodeID{1, 2}, Outgoing: []NodeID{1, 3}, AutoLeave: true, Removed: []NodeID{9}}
	for id := NodeID(1); id <= 3; id++ {
		conf.Members = append(conf.Members, member(id))
	}
	base := Base{Index: 7, Term: 2, Config: conf}
	core, err := New(Config{Group: 1, Self: 1, Boot: 2, Incarnation: 101, Initial: conf},
		Restored{Hard: HardState{Term: 3, Standing: Admitted}, Snapshot: base, Cut: base}, 1)
	if err != nil {
		t.Fatal(err)
	}
	if got := core.committedConfig().Config; len(got.Outgoing) != 2 || !got.AutoLeave || len(got.Removed) != 1 {
		t.Errorf("the committed configuration is %+v", got)
	}
}

// Goal: whatever changes are possible, the joint configuration of old and new is valid
// and decides with both majorities. leaveJoint returns the new voters and learners,
// with the removed members in Removed.
func TestConfiguration_ChangesFitTogether(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		old := genConfiguration(t)
		old.Outgoing, old.AutoLeave, old.Removed = nil, false, nil
		for k := len(old.Members) - 1; k >= 0; k-- {
			if id := old.Members[k].ID; !contains(old.Voters, id) && !contains(old.Learners, id) {
				old.Members = slices.Delete(old.Members, k, k+1)
			}
		}
		var changes []Change
		for range rapid.IntRange(1, 4).Draw(t, "changes") {
			id := old.Members[rapid.IntRange(0, len(old.Members)-1).Draw(t, "whom")].ID
			kind := ChangeKind(rapid.Uint8Range(1, 6).Draw(t, "kind"))
			if kind <= ChangeAddVoter {
				id = NodeID(rapid.Uint64Range(1, 1<<62).Draw(t, "id"))
			}
			changes = append(changes, Change{Kind: kind, Member: Member{ID: id, Name: "x"}})
		}
		next, err := old.With(changes)
		if err != nil {
			return
		}
		joint := old.joint(&next)
		if err := joint.Check(); err != nil {
			t.Fatalf("joint: %v\nold %+v\nnew %+v", err, old, next)
		}
		if err := DecodeConfiguration(AppendConfiguration(nil, &joint), new(Configuration)); err != nil {
			t.Fatalf("joint: %v", err)
		}
		left := joint.leaveJoint()
		if err := left.Check(); err != nil {
			t.Fatalf("left: %v", err)
		}
		if !slices.Equal(left.Voters, next.Voters) || !slices.Equal(left.Learners, next.Learners) || !slices.Equal(left.Members, next.Members) {
			t.Fatalf("left  %+v\nwant  %+v", left, next)
		}
		for _, m := range old.Members {
			if !left.has(m.ID) && !slices.Contains(left.Removed, m.ID) {
				t.Fatalf("%s left and is forgotten", m.ID)
			}
		}
		if slices.Equal(old.Voters, next.Voters) && differing(old.Voters, next.Voters) != 0 {
			t.Fatal("equal lists differ")
		}
	})
}

// Goal: what members have reported is discarded when they are removed. Otherwise
// members that come and go would fill the memory.
func TestChange_WhoLeftIsForgotten(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	old := l.id%3 + 1
	c.until("all have told their timing", 3000, func() bool { return l.core.timingOf(old) != nil })
	c.mustChange(l, 1, Change{Kind: ChangeRemove, Member: member(old)})
	c.pass(1000)
	if l.core.timingOf(old) != nil || len(l.core.announced) > 0 {
		t.Error("the leader remembers who left")
	}
}

// comeAndGo adds and removes members one after another. They never start, but their
// greetings are delivered.
func (c *cluster) comeAndGo(first NodeID, n int) {
	c.t.Helper()
	for id := first; id < first+NodeID(n); id++ {
		l := c.leader()
		c.mustChange(l, 1, Change{Kind: ChangeAddLearner, Member: member(id)})
		for _, o := range c.nodes {
			if o.core != nil {
				c.wire = append(c.wire, Message{Group: 1, Kind: KindGreet, From: id, To: o.id, Boot: 1,
					Greet: Greet{Incarnation: Incarnation(id), ElectionMin: Second, ElectionMax: Second, Heartbeat: Millisecond}})
			}
		}
		c.until("its disk is recorded", 100, func() bool {
			m, _ := l.core.committedConfig().Config.Member(id)
			return m.Incarnation != 0
		})
		l.outcomes, c.trace = nil, nil
		c.mustChange(l, 1, Change{Kind: ChangeRemove, Member: member(id)})
		l.outcomes, c.trace = nil, nil
	}
}

// Goal: the state of a core does not grow with the number of members that it ever had.
// Method: add and remove 3,000 learners, with snapshots from time to time.
func TestChange_ManyGenerationsLeaveNothingBehind(t *testing.T) {
	testenv.Long(t)
	c := newCluster(t, 3).startAll()
	l := c.settle()
	for k := range 30 {
		c.comeAndGo(NodeID(1000+100*k), 100)
		for _, n := range c.nodes {
			c.snapshot(n)
			n.files = map[Index]stateFile{n.core.snap.Index: n.files[n.core.snap.Index]}
		}
	}
	c.pass(1000)
	for _, n := range c.nodes {
		if a, b, m, p, k := len(n.core.announced), len(n.core.boots), len(n.core.timings), len(n.core.lead.peers), len(n.core.configs); a > 2 || b > 2 || m > 2 || p > 2 || k > 500 {
			t.Errorf("member %d remembers %d announcements, %d boots, %d timings, %d peers and %d configurations", n.id, a, b, m, p, k)
		}
	}
	if r := len(l.core.config().Removed); r != removedMax {
		t.Errorf("the configuration remembers %d removed members, want %d", r, removedMax)
	}
}

// Goal: a member that was removed while it was isolated, so long ago that its id is not
// in Removed, still learns of it and starts no election. Method: isolate it, remove it
// and more members than Removed can list, and reconnect it: once with the same process,
// and once after a restart from its snapshot.
func TestChange_RemovedLongAgoStillLearns(t *testing.T) {
	for _, restart := range []bool{false, true} {
		c := newCluster(t, 4).startAll()
		l := c.settle()
		c.write(l, 100, 3)
		away := c.node(l.id%4 + 1)
		c.snapshot(away)
		c.isolate(away.id)
		c.mustChange(l, 1, Change{Kind: ChangeRemove, Member: member(away.id)})
		c.comeAndGo(1000, removedMax+1)
		if slices.Contains(l.core.config().Removed, away.id) {
			t.Fatal("its id is remembered; the test needs more removals")
		}
		if restart {
			c.crash(away.id)
			c.start(away.id)
		}
		term := l.core.Term()
		c.heal()
		c.until("it knows", 2000, func() bool { return c.told(EventRemoved, away.id) })
		c.pass(1000)
		if l.core.Role() != Leader || l.core.Term() != term {
			t.Error("it disturbed the others")
		}
	}
}

// Goal: configurations that are not valid are refused (case 55).
func TestConfiguration_CheckRefuses(t *testing.T) {
	ms := []Member{{ID: 1}, {ID: 2}, {ID: 3}}
	for name, c := range map[string]Configuration{
		"empty":                   {},
		"no voter":                {Members: ms},
		"voter not a member":      {Members: ms, Voters: []NodeID{4}},
		"voter twice":             {Members: ms, Voters: []NodeID{1, 1}},
		"voters not in order":     {Members: ms, Voters: []NodeID{2, 1}},
		"voter and learner":       {Members: ms, Voters: []NodeID{1, 2}, Learners: []NodeID{2}},
		"removed and a member":    {Members: ms, Voters: []NodeID{1}, Removed: []NodeID{3}},
		"removed twice":           {Members: ms, Voters: []NodeID{1}, Removed: []NodeID{5, 5}},
		"member twice":            {Members: []Member{{ID: 1}, {ID: 1}}, Voters: []NodeID{1}},
		"member 0":                {Members: []Member{{ID: 0}, {ID: 1}}, Voters: []NodeID{1}},
		"outgoing not a member":   {Members: ms, Voters: []NodeID{1}, Outgoing: []NodeID{9}},
		"more than it can count":  {Members: make([]Member, membersMax+1), Voters: []NodeID{1}},
		"name longer than stored": {Members: []Member{{ID: 1, Name: string(make([]byte, textMax+1))}}, Voters: []NodeID{1}},
	} {
		if c.Check() == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// Goal: a voter becomes a learner by a single entry, and is then part of no majority
// (case 53).
func TestChange_Demotion(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	d := c.node(l.id%3 + 1)
	c.mustChange(l, 1, Change{Kind: ChangeDemote, Member: member(d.id)})
	c.crash(c.node((l.id+1)%3 + 1).id)
	c.propose(l, 7, "x")
	c.pass(200)
	if o, ok := l.outcome(7); ok && o.Kind == Committed {
		t.Error("a learner counted for a commit")
	}
	c.until("without a majority of voters it does not lead", 1000, func() bool { return l.core.Role() != Leader })
	if d.core.Role() != Follower {
		t.Error("a learner stands")
	}
}

// Goal: a leader that removes itself does not count itself (§6). Method: one of the two remaining
// voters is cut off.
func TestChange_RemovedLeaderIsNoPartOfAMajority(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.isolate(l.id%3 + 1)
	c.change(l, 1, Change{Kind: ChangeRemove, Member: member(l.id)})
	c.pass(20)
	if l.core.config().votes(l.id) || l.core.commit == l.core.log.last() {
		t.Fatalf("the voters are %v, and %d of %d entries are committed", l.core.config().Voters, l.core.commit, l.core.log.last())
	}
}

// Goal: a joint configuration that is not committed is neither left nor saved in a snapshot (§6,
// §7). Method: only the entry before it reaches the followers.
func TestChange_UncommittedJointConfigurationStaysInTheLog(t *testing.T) {
	c := newCluster(t, 3).startAll()
	l := c.settle()
	c.propose(l, 1, "x")
	c.tick()
	c.drop = func(m *Message) bool { return m.Kind == KindAppend }
	c.change(l, 2, Change{Kind: ChangeDemote, Member: member(l.id%3 + 1)}, Change{Kind: ChangeDemote, Member: member((l.id+1)%3 + 1)})
	c.pass(60)
	if now := l.core.config(); len(now.Outgoing) != 3 || l.core.commit != l.core.log.last()-1 {
		t.Fatalf("%d of %d entries are committed, and the configuration is %+v", l.core.commit, l.core.log.last(), now)
	}
	c.snapshot(l)
	c.tick()
	if saved := l.disk.Snapshot; saved.Index != l.core.commit || len(saved.Config.Voters) != 3 || len(saved.Config.Outgoing) != 0 {
		t.Errorf("the snapshot is %+v", saved)
	}
}

// Goal: no change records a priority that earlier releases cannot decode.
func TestChange_LimitsThePriority(t *testing.T) {
	c := Configuration{Members: []Member{{ID: 1}}, Voters: []NodeID{1}}
	for asked, want := range map[uint8]uint8{253: 253, 254: 254, 255: 254} {
		next, err := c.With([]Change{{Kind: ChangeUpdate, Member: Member{ID: 1, Priority: asked}}, {Kind: ChangeAddLearner, Member: Member{ID: 2, Priority: asked}}})
		if err != nil || next.Members[0].Priority != want || next.Members[1].Priority != want {
			t.Errorf("the priority %d gives %+v, %v", asked, next.Members, err)
		}
	}
}
