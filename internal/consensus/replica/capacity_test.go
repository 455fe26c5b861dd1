package replica

import (
	"testing"

	"veche/raft"
)

// The leader learns the capacities of all members as they change, and keeps that of a failed one; a later leader
// does not rely on old reports.
func TestCapacities_ReachTheLeader(t *testing.T) {
	unit := int64(2000)
	w := newWorld(t, 3, func(c *GroupConfig) { c.Capacity = func() int64 { return unit * int64(c.Raft.Self) } })
	l := w.elect()
	if !w.run(5*raft.Second, func() bool { return len(l.group.Capacities()) == 3 }) {
		t.Fatalf("the leader knows %v", l.group.Capacities())
	}
	f := w.follower()
	unit = 1000
	if !w.run(5*raft.Second, func() bool { all := l.group.Capacities(); return all[1]+all[2]+all[3] == 6000 }) {
		t.Fatalf("after a change the leader knows %v", l.group.Capacities())
	}
	if got := f.group.Capacities(); len(got) != 1 || got[f.id] != 1000*int64(f.id) {
		t.Errorf("follower %d knows %v", f.id, got)
	}
	w.crash(f)
	if w.run(raft.Second, nil); l.group.Capacities()[f.id] != 1000*int64(f.id) {
		t.Errorf("after the crash of %d the leader knows %v", f.id, l.group.Capacities())
	}
	w.drop = func(*raft.Message) bool { return true }
	if !w.run(5*raft.Second, func() bool { return len(l.group.Capacities()) == 1 }) {
		t.Errorf("a former leader knows %v", l.group.Capacities())
	}
}

// A leader whose program cannot read a capacity gets digests without one.
func TestCapacities_AreNotSentToAnOlderLeader(t *testing.T) {
	w := newWorld(t, 3, func(c *GroupConfig) {
		if c.Capacity = func() int64 { return 1000 }; c.Raft.Self == 1 {
			c.Raft.Level = raft.LevelHeir
		}
	})
	w.drop = func(m *raft.Message) bool {
		if m.Kind == raft.KindDigest && m.Digest.Capacity != 0 {
			t.Fatalf("%d sends a capacity to %d", m.From, m.To)
		}
		return m.Kind == raft.KindRequestVote && m.From != 1
	}
	if w.elect(); !w.run(5*raft.Second, func() bool { return w.compared(3, true) }) {
		t.Error("the members are not compared")
	}
}
