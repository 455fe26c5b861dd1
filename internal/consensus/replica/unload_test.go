package replica

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"veche/raft"
)

// write has the leader commit some commands, one by one.
func (w *world) write(prefix string, commands int) {
	w.t.Helper()
	for k := range commands {
		if err := w.end(w.propose(w.leader(), fmt.Sprint(prefix, k, strings.Repeat(".", 100)))).Err; err != nil {
			w.t.Fatal(err)
		}
	}
}

// unloaded returns three members with one entry in memory. One is cut off, and lacks what next has only on disk.
func unloaded(t *testing.T, tweak func(*GroupConfig)) (w *world, next, behind *node) {
	t.Helper()
	w = newWorld(t, 3, func(c *GroupConfig) {
		if c.LogMemoryBytes, c.PieceBytes = 1, 300; tweak != nil {
			tweak(c)
		}
	})
	l := w.elect()
	w.agree()
	next, behind = w.nodes[l.id%3], w.nodes[(l.id+1)%3]
	w.drop = func(m *raft.Message) bool { return m.From == behind.id || m.To == behind.id }
	w.write("a", 60)
	w.run(raft.Second, nil)
	if _, _, entries := next.group.core.Log(); len(entries) != 1 {
		t.Fatalf("%d entries are in memory", len(entries))
	}
	return w, next, behind
}

// rotLog damages the first segment of a member's log.
func (n *node) rotLog(t *testing.T) {
	if !n.fs.Rot("data/0000000000000001.wal", 2000, 1) {
		t.Fatal("there is no such segment")
	}
}

// Goal: a member that lags catches up under a new leader: by the log, or by one snapshot if the disk has lost that.
func TestUnload_LaggardCatchesUpUnderANewLeader(t *testing.T) {
	for name, snapshots := range map[string]int{"intact": 0, "damaged": 1} {
		t.Run(name, func(t *testing.T) {
			w, next, behind := unloaded(t, nil)
			if snapshots > 0 {
				next.rotLog(t)
			}
			w.crash(w.leader())
			w.drop = nil
			w.run(5*raft.Second, func() bool { return w.leader() == next })
			w.write("b", 30)
			w.agree()
			n := w.tells(raft.EventSnapshotInstalled, behind.id, next.id)
			if n != snapshots || w.tells(raft.EventSnapshotRecorded, next.id, 0) != n {
				t.Errorf("%d snapshots were installed, want %d", n, snapshots)
			}
			if i := next.group.core.Unloaded(); snapshots == 0 && i < 55 {
				t.Errorf("the leader has read all entries after %d at once", i)
			}
			if next.group.loading != (loading{}) {
				t.Errorf("the leader still waits: %+v", next.group.loading)
			}
		})
	}
}

// Goal: the whole log comes into memory amid writes, after a snapshot if the disk has lost a part, and leaves it again.
func TestUnload_WholeLogComesAmidWrites(t *testing.T) {
	for name, damaged := range map[string]bool{"intact": false, "damaged": true} {
		t.Run(name, func(t *testing.T) {
			w, n, _ := unloaded(t, nil)
			if n.saving = true; damaged {
				n.rotLog(t)
			}
			if _, whole := n.group.WholeLog(); whole {
				t.Fatal("the log is whole at once")
			}
			var entries []raft.Entry
			whole := func() (is bool) { entries, is = n.group.WholeLog(); return is }
			if n.wake = w.now; damaged {
				w.write("b", 5) // while the snapshot is saved
				n.saving = false
				w.save(n)
			}
			if !w.run(raft.Second, whole) {
				t.Fatalf("the log is not whole: %+v", n.group.loading)
			}
			s, saved := n.group.core.Status(), w.tells(raft.EventSnapshotRecorded, n.id, 0)
			if s.Cut+raft.Index(len(entries)) != s.LastIndex || (s.Cut > 0) != damaged || saved > 1 {
				t.Errorf("%d entries from %d to %d, after %d snapshots", len(entries), s.Cut, s.LastIndex, saved)
			}
			w.write("c", 2)
			if _, _, entries = n.group.core.Log(); len(entries) > 2 {
				t.Errorf("%d entries stay in memory", len(entries))
			}
		})
	}
}

// Goal: the Repairer gets the commands that are only on disk too, since one may have the last copy of a value.
func TestUnload_RepairerGetsAllCommands(t *testing.T) {
	w, n, _ := unloaded(t, nil)
	n.loop.Mended(1, []raft.Message{{To: n.id}})
	n.wake = w.now
	if !w.run(raft.Second, func() bool { return len(n.out.Values) > 0 }) || len(n.out.Values[0].Append.Entries) != 60 {
		t.Errorf("%d answers, and not one with all commands", len(n.out.Values))
	}
}

// searching is an Annex that counts the commands which a snapshot would replace.
type searching struct {
	Annex
	commands int
}

func (s *searching) Lacking(_ io.Reader, own Outgoing) (Borrower, error) {
	s.commands = len(own.Commands())
	return nil, nil
}

// Goal: the same for an Annex that searches the log before a snapshot replaces it.
func TestUnload_AnnexSearchesAllCommands(t *testing.T) {
	w, n, behind := unloaded(t, func(c *GroupConfig) { c.SnapshotBytes, c.Raft.TrailBytes = 20_000, 1 })
	annex := new(searching)
	n.keeper.Annex, w.drop = annex, nil
	w.caughtUp(behind)
	w.drop = func(m *raft.Message) bool { return m.From == n.id || m.To == n.id }
	w.write("b", 100)
	w.drop = nil
	if w.caughtUp(n); annex.commands != 60 {
		t.Errorf("it has searched %d commands", annex.commands)
	}
}

// Goal: a member that pauses keeps the entries that it has not applied, since no snapshot could replace them.
func TestUnload_KeepsWhatAPauseHasLeft(t *testing.T) {
	w, f := sized(t)
	f.group.cfg.LogMemoryBytes = 1
	f.refuse("large")
	w.propose(w.leader(), "large")
	w.pauseAt(f, "after it")
	if w.run(raft.Second, nil); f.group.core.Unloaded() >= f.group.room.paused {
		t.Errorf("it has unloaded up to %d, and waits before %d", f.group.core.Unloaded(), f.group.room.paused)
	}
}
