package replica

import (
	"strings"
	"testing"

	"veche/internal/consensus/capacity"
	"veche/raft"
)

// footprint has room for all commands but one.
type footprint struct {
	refused  string
	logLimit int64
}

func (*footprint) Room() raft.Room { return raft.Room{} }

func (q *footprint) Takes(_ *capacity.Limits, command []byte) bool {
	return string(command) != q.refused
}

func (q *footprint) Disk(bool) (logLimit, spare int64, tidies bool) {
	return q.logLimit, 1 << 30, false
}

// sized returns a cluster of three whose members report their room, and a follower of it.
func sized(t *testing.T) (*world, *node) {
	w := newWorld(t, 3, func(c *GroupConfig) { c.Footprint, c.Raft.Level = new(footprint), raft.LevelNow })
	f := w.follower()
	w.run(raft.Second, nil)
	return w, f
}

// refuse has a member lack room for a command, or for none if that is empty.
func (n *node) refuse(command string) { n.group.cfg.Footprint.(*footprint).refused = command }

// pauseAt commits a command, and waits until a member has paused before it.
func (w *world) pauseAt(n *node, command string) {
	w.t.Helper()
	if err := w.end(w.propose(w.leader(), command)).Err; err != nil {
		w.t.Fatal(err)
	}
	if !w.run(raft.Second, n.group.NoRoom) {
		w.t.Fatalf("member %d has not paused", n.id)
	}
}

// Goal: a member that pauses forgets the reads that it refuses, so that the host can use their requests again.
// Method: the read waits for its index. Once the member has room again, its request is that of a command.
func TestPause_EndsAReadOnce(t *testing.T) {
	w, f := sized(t)
	w.drop = func(m *raft.Message) bool { return m.Kind == raft.KindReadIndex }
	a := w.read(f)
	f.refuse("large")
	w.pauseAt(f, "large")
	if err := w.end(a).Err; err != ErrNoRoom {
		t.Fatalf("the read has ended with %v", err)
	}
	f.refuse("")
	w.once("large")
	w.run(raft.Second, nil)

	a.Request, a.ends = Request{Command: []byte("next"), Waiter: a}, nil
	w.drop = func(m *raft.Message) bool { return m.Kind == raft.KindPropose }
	f.loop.Propose(1, &a.Request)
	f.wake = w.now
	w.run(2*raft.Second, nil)
	if len(a.ends) != 0 {
		t.Fatalf("a command that has not reached the leader has ended with %+v", a.ends)
	}
	w.drop = nil
	w.end(a)
	w.once("next")
}

// Goal: a member whose way through the log leads over a state that is too large returns by a snapshot.
// Method: it never has room for one command, although the leader's state fits.
func TestPause_EndsByASnapshot(t *testing.T) {
	w, f := sized(t)
	f.refuse("large")
	w.pauseAt(f, "large")
	w.end(w.propose(w.leader(), "delete"))
	if !w.run(3*refeedAfter, func() bool { return !f.group.NoRoom() }) {
		t.Fatal("the member is still paused")
	}
	w.once("delete")
}

// Goal: a member whose log is full of the entries that waited in a pause cuts that log, and takes further ones.
// Method: it saves a snapshot during the pause, which cannot include them. Its disk then allows only a small log.
func TestPause_SnapshotFollowsForTheEntriesThatWaited(t *testing.T) {
	w, f := sized(t)
	large := strings.Repeat("large", 2000)
	f.refuse(large)
	w.pauseAt(f, large)
	f.group.trigger.want()
	if !w.run(raft.Second, func() bool { return f.group.Core().Status().Snapshot == f.group.room.paused-1 }) {
		t.Fatal("the member has saved no snapshot during its pause")
	}
	f.group.cfg.Footprint.(*footprint).logLimit = 1000
	f.refuse("")
	w.once(large)
	w.run(raft.Second, nil)
	w.end(w.propose(w.leader(), "next"))
	w.once("next")
}

// damaged is a tally that lacks a value which one command needs.
type damaged struct {
	*tally
	needs string
}

func (d damaged) Apply(e Entry) any {
	if string(e.Data) == d.needs {
		return &Blockage{GiveUp: true}
	}
	return d.tally.Apply(e)
}

// Goal: a member that never gets a damaged value passes its entry by the snapshot of another member.
func TestPause_ForDamageEndsByALeap(t *testing.T) {
	w, f := sized(t)
	f.group.Applier().machine = damaged{f.sm, "compare"}
	w.pauseAt(f, "compare")
	if !w.run(5*raft.Second, func() bool { return !f.group.NoRoom() }) {
		t.Fatal("the member is still paused")
	}
	w.once("compare")
}
