package values

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"

	"veche/raft"
)

// Goal: a collection drops just what neither the file nor a later state needs. Method: count.
func TestCollect_KeepsTheFileAndLaterRevisions(t *testing.T) {
	m := newMember(t)
	m.put("a", "a", "b")
	m.compact()
	m.put("b")
	then, file := m.state(), m.checkpoint()
	m.put("a", "c")
	now := m.state()
	if m.collect(file, 5); m.state() != now || m.restart(file).state() != then {
		t.Error("the state has changed")
	}
}

// Goal: what is in use is not dropped until it is released. Method: a reader and a peer begin before
// a compaction.
func TestCollect_WaitsForHolds(t *testing.T) {
	for _, hold := range []func(*Disk) func(){
		func(d *Disk) func() { return d.Hold().Release },
		func(d *Disk) func() { return d.Lend().Release },
	} {
		m := newMember(t)
		m.put("a")
		release := hold(m.Disk)
		m.put("a")
		m.compact()
		file := m.checkpoint()
		m.collect(file, 2)
		release()
		if m.collect(file, 1); m.Untidy() {
			t.Error("there is more to collect")
		}
	}
}

// Goal: a file that has arrived does not take the values of the store that it will replace, and a
// capture that it has overtaken is neither written with missing values nor taken for damage.
// Method: a member captures its state, and then installs a peer's.
func TestCollect_AroundAnInstallation(t *testing.T) {
	m, peer := newMember(t), newMember(t)
	m.put("a")
	peer.put("a", "a")
	peer.compact()
	snapshot, checkpoint, file := m.Snapshot(), m.Checkpoint(raft.LevelFloor), peer.checkpoint()
	m.fetch(peer, file, 1000, -1)
	m.collect(file, 2)
	m.restore(file)
	m.collect(file, 1)
	if err := snapshot(io.Discard); !errors.Is(err, errOutdated) {
		t.Errorf("the snapshot: %v", err)
	}
	stale := m.save(checkpoint)
	if m.collect(stale, 1); m.stopped != nil {
		t.Error(m.stopped)
	}
}

// Goal: all garbage gets its checkpoint and its collection, although no command follows. Method: a second
// compaction before the first one's garbage is freed, and one in the batch of a capture.
func TestCollect_LeavesNothingForLaterWrites(t *testing.T) {
	m := newMember(t)
	m.put("a")
	m.collect(m.checkpoint(), 1)
	var files [][]byte
	for range 2 {
		m.put("a")
		if m.compact(); !m.Due(raft.LevelFloor) || m.Due(raft.LevelFloor) {
			t.Fatal("a checkpoint is not due exactly once")
		}
		files = append(files, m.checkpoint())
	}
	if m.collect(files[0], 2); !m.Untidy() {
		t.Error("the second compaction is forgotten")
	}
	m.collect(files[1], 1)
	m.put("a")
	m.compact()
	file := m.checkpoint()
	if !m.Untidy() {
		t.Error("the compaction before a capture is forgotten")
	}
	m.collect(file, 1)
}

// Goal: what an outdated transfer has left is freed. Method: a member without garbage of its own
// fetches a checkpoint, and installs a later one.
func TestCollect_AfterAnOutdatedTransfer(t *testing.T) {
	m, peer := newMember(t), newMember(t)
	empty := m.checkpoint()
	peer.put("a", "b")
	m.fetch(peer, peer.checkpoint(), 1000, -1)
	m.collect(empty, 2)
	peer.put("a", "b")
	peer.compact()
	file := peer.checkpoint()
	m.fetch(peer, file, 1000, -1)
	if m.restore(file); !m.Untidy() {
		t.Error("no collection is due")
	}
	m.collect(file, 2)
}

// Goal: what a transfer stores after the log has overtaken it is freed, although its file is never installed
// and no command follows. Method: the values arrive after the collection that would have dropped them, or
// while that runs.
func TestCollect_AfterAnOvertakenTransfer(t *testing.T) {
	for _, during := range []bool{false, true} {
		m, peer := newMember(t), newMember(t)
		peer.put("a", "b")
		m.put("a", "b", "a", "b")
		m.compact()
		file := m.checkpoint()
		fetch := func() { m.fetch(peer, peer.checkpoint(), 1000, -1) }
		if during {
			m.Disk.engine = shrinking{m.engine, fetch}
			m.collect(file, 4)
			m.Disk.engine = m.engine
		} else {
			m.collect(file, 2)
			fetch()
		}
		if m.engine.Len() != 4 || !m.Untidy() {
			t.Fatalf("during a collection: %v; %d values, and a collection is due: %v", during, m.engine.Len(), m.Untidy())
		}
		if m.collect(file, 2); m.Untidy() {
			t.Error("there is more to collect")
		}
	}
}

// shrinking is an Engine that calls a function in the last step of a collection.
type shrinking struct {
	Engine
	meanwhile func()
}

func (s shrinking) Shrink(ctx context.Context) error {
	s.meanwhile()
	return s.Engine.Shrink(ctx)
}

// Goal: a collection notices values that are missing. Method: drop one.
func TestCollect_NoticesMissingValues(t *testing.T) {
	m := newMember(t)
	m.put("a", "b")
	file := m.checkpoint()
	m.ok(m.engine.Drop(m.anID()))
	if err := m.Collect(t.Context(), bytes.NewReader(file)); err != nil || m.stopped != nil || !m.damage.suspect {
		t.Errorf("%v; it stops with %v", err, m.stopped)
	}
}
