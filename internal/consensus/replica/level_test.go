package replica

import (
	"errors"
	"strings"
	"testing"

	"veche/raft"
)

// withOld returns a tweak with which commands that begin with "new" need a level that the
// members in old lack.
func withOld(old map[raft.NodeID]bool) func(*GroupConfig) {
	return func(c *GroupConfig) {
		if old[c.Raft.Self] {
			c.Raft.Level = raft.LevelHeir
		}
		c.Raft.Needs = func(command []byte) raft.Level {
			if strings.HasPrefix(string(command), "new") {
				return raft.LevelFloor
			}
			return raft.LevelSingle
		}
	}
}

// Whichever member is old, leads or is asked, the refusal names the old one, and the commands
// around it are applied.
func TestLevel_RefusalNamesTheOldMember(t *testing.T) {
	oldLed := false
	for id := raft.NodeID(1); id <= 3; id++ {
		old := map[raft.NodeID]bool{id: true}
		w := newWorld(t, 3, withOld(old))
		oldLed = w.elect().id == id || oldLed
		w.run(raft.Second, nil)
		for _, n := range w.nodes {
			before, refused, after := w.propose(n, "before"), w.propose(n, "new"), w.propose(n, "after")
			want := "upgrade " + w.initial.Members[id-1].Name + " (level 3)"
			if err := w.end(refused).Err; !errors.Is(err, ErrLevel) || !strings.HasSuffix(err.Error(), want) {
				t.Errorf("%d is old, %d is asked: %v", id, n.id, err)
			}
			if err := errors.Join(w.end(before).Err, w.end(after).Err); err != nil {
				t.Errorf("%d is old, %d is asked for other commands: %v", id, n.id, err)
			}
		}
		clear(old)
		w.crash(w.nodes[id-1])
		w.boot(w.nodes[id-1])
		w.run(raft.Second, nil)
		if err := w.end(w.propose(w.follower(), "new")).Err; err != nil {
			t.Fatalf("after the upgrade of %d: %v", id, err)
		}
		w.agree()
		w.once("new")
		if floor := w.follower().group.applier.Backup().Base.Config.Floor; floor != raft.LevelFloor {
			t.Errorf("a backup has the floor %d", floor)
		}
	}
	if !oldLed {
		t.Error("the old member never led")
	}
}

// A new cluster takes such a command at once, although no member has reported its level yet.
func TestLevel_FirstCommandOfANewCluster(t *testing.T) {
	for _, size := range []int{1, 3} {
		w := newWorld(t, size, withOld(nil))
		var all []*answer
		for _, n := range w.nodes {
			all = append(all, w.propose(n, "new"), w.propose(n, "old"))
		}
		for k, a := range all {
			if err := w.end(a).Err; err != nil {
				t.Errorf("%d members, command %d: %v", size, k, err)
			}
		}
	}
}
