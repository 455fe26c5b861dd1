//go:build !wasip1

package sim

import (
	"bytes"
	"cmp"
	"context"
	"io"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/raft"
	"veche/wal"
)

// In some seeds most values are large, and the servers keep them on disk. A client compacts the
// history, which also raises the floor, so that snapshots become checkpoints. Each server
// collects its garbage and flushes at random moments, and has readers that take their time.

// tidyMax is how long garbage may remain in the end: a file stays open for a peer for ten
// seconds, and a snapshot that has failed is tried again after as long.
const tidyMax = 30 * raft.Second

// spill is the settings of such a seed.
type spill struct {
	on     bool
	rand   Rand
	budget int64 // of each process, at most
	chunk  int
}

// nodeValues are the large values of a node.
type nodeValues struct {
	engine *values.Memory // a part of its disk; nil until a process has used it

	// State of the process.
	disk   *values.Disk        // nil if its program is too old
	oldest *wal.SnapshotReader // opened for the next collection, or nil
	reader *store.Store        // a slow reader's, or nil
	hold   values.Hold         // of reader
}

// spillValues decides whether a seed has values on disk.
func (w *World) spillValues(r *Rand) bool {
	if !r.Chance(1, 3) || w.upgrades && r.Chance(2, 3) { // there the floor never rises
		return false
	}
	w.spill = spill{on: true, budget: r.LogBetween(1, 16<<10), chunk: int(r.LogBetween(1<<10, 64<<10))}
	if w.spill.rand = *r; w.syncMin >= slowSync {
		w.spill.chunk = 0
	}
	for _, limit := range []*int{&w.snapshotBytes, &w.trailBytes, &w.logBytes, &w.appendBytes, &w.uncommitted} {
		*limit *= 8 // commands are about that much longer
	}
	w.at(w.now, event{kind: evValues})
	return true
}

// value returns the value that an operation writes: its number, and in such a seed mostly more.
func (s *spill) value(id uint64) []byte {
	b := valueBytes(id)
	if !weather || !s.on || id%4 == 0 {
		return b
	}
	size := store.SmallValueMax - 8 + int(mix(id, 0)%200)
	for len(b) < size {
		b = append(b, valueBytes(mix(id, uint64(len(b))))...)
	}
	return b[:size]
}

// keepOnDisk attaches a node's values to its new process, unless its program is too old for that.
func (w *World) keepOnDisk(i int, cfg *replica.GroupConfig) {
	n := &w.nodes[i]
	if cfg.ChunkBytes = w.spill.chunk; !w.upgrades && w.rollout.from == 0 {
		cfg.Raft.Needs = compactionNeeds
	}
	engine := cmp.Or(n.values.engine, new(values.Memory))
	if n.values = (nodeValues{engine: engine}); cfg.Raft.Level < raft.LevelFloor {
		return
	}
	engine.Crash() // the engine has no log, so a kill is as bad as a power cut
	disk := values.New(engine, w.spill.rand.Between(1, w.spill.budget), func(err error) {
		w.witness.must(false, ValuesAreKept, func() string { return name(i) + " stops: " + err.Error() })
	})
	n.values.disk, n.machine.disk = disk, disk
	n.machine.store = w.calendar.begin(disk.NewStore())
	disk.Applied() // the calendar may have applied a command
	cfg.Annex, n.keeper.Annex = disk, disk
}

// compactionNeeds returns the feature level of a command, where compactions raise the floor.
func compactionNeeds(command []byte) raft.Level {
	if len(command) > 8 && store.DiscardsHistory(command[8:]) {
		return raft.LevelFloor
	}
	return raft.LevelSingle
}

// clone returns the values for a copy of the disk.
func (v *nodeValues) clone() nodeValues {
	if v.engine == nil {
		return nodeValues{}
	}
	to := new(values.Memory)
	_ = v.engine.IDs(func(id store.ValueID) error { // a Memory does not fail
		value, _ := v.engine.Get(id)
		return to.Put(id, value)
	})
	_ = to.Flush()
	return nodeValues{engine: to}
}

// valuesTurn lets a random server take a step with its values, and plans the next turn.
func (w *World) valuesTurn() {
	r := &w.spill.rand
	w.at(w.now+raft.Time(r.LogBetween(int64(raft.Millisecond), int64(200*raft.Millisecond))), event{kind: evValues})
	i := r.Intn(len(w.nodes))
	n := &w.nodes[i]
	if !n.up || n.paused || n.group == nil {
		return
	}
	if !w.load.stopped && r.Chance(1, 16) {
		compact := &store.Compact{Revision: n.machine.store.Revision() - store.Revision(r.Intn(8))}
		w.replicate(i, store.EncodeCompact(make([]byte, 8), compact), func(store.Result, bool) {})
		return
	}
	switch v := &n.values; {
	case v.disk == nil:
	case v.reader != nil && r.Chance(1, 4):
		w.readValues(i, v.reader)
		v.hold.Release()
		v.reader = nil
	case v.reader == nil && !w.load.stopped && r.Chance(1, 16):
		v.hold, v.reader = v.disk.Hold(), n.machine.store.Clone()
	case n.log.Unprepared() && r.Chance(1, 4):
		w.prepareLog(i) // a server does not wait for its next sync to remove old snapshots
	case r.Chance(1, 32):
		_ = v.disk.Flush() // as an engine does whose buffer is full
	default:
		w.collect(i)
	}
}

// collect does half of what a server's collector does: it opens the oldest snapshot, or
// collects by the one that it opened before.
func (w *World) collect(i int) {
	n := &w.nodes[i]
	v := &n.values
	if file := v.oldest; file != nil {
		had := v.engine.Len()
		if state, err := replica.StateIn(file); err == nil {
			_ = v.disk.Collect(context.Background(), state) // a server tries again; damage is reported by the Disk
		}
		if _, v.oldest = file.Close(), nil; v.engine.Len() < had {
			w.storm.counts[FaultValuesFreed]++
			w.readValues(i, n.machine.store)
		}
	} else if v.disk.Untidy() {
		v.oldest, _ = n.log.OpenOldestSnapshot(group)
	}
	w.diskFailed(i, "collect its values", nil)
}

// readValues reads all values of a store on a node. Its Disk reports those that are missing.
func (w *World) readValues(i int, s *store.Store) {
	err := s.WriteSnapshot(io.Discard)
	w.witness.must(err == nil, ValuesAreKept, func() string { return name(i) + " cannot read its values: " + err.Error() })
}

// checkValue checks a value that a client has read.
func (w *World) checkValue(i int, value []byte) {
	w.witness.must(len(value) >= 8 && bytes.Equal(value, w.spill.value(getUint64(value))), ValuesAreKept, func() string {
		return name(i) + " returns a value of " + num(uint64(len(value))) + " bytes that no client wrote"
	})
}

// garbageEnds waits until no member has more garbage than may remain without a collection.
func (w *World) garbageEnds() {
	// Values of a lost history stay until its revisions are reached again. A broken promise may have lost one.
	if !w.spill.on || w.load.life > 0 || len(w.AllBroken()) > 0 {
		return
	}
	deadline := w.now + raft.Time(w.within(tidyMax))
	for i := range w.nodes {
		for n := &w.nodes[i]; n.up && n.values.disk != nil && w.member(i); {
			garbage, most := garbageOf(n), max(n.machine.store.LargeSize()/8, w.spill.budget)
			if garbage <= most {
				break
			}
			w.witness.must(w.now < deadline, GarbageEnds, func() string {
				return name(i) + " keeps " + num(uint64(garbage)) + " bytes of values that it does not need; " + num(uint64(most)) + " may remain"
			})
			if w.now >= deadline || !w.RunUntil(w.now+raft.Time(500*raft.Millisecond)) {
				return
			}
		}
	}
}

// garbageOf returns the size of the values in a node's engine that its store does not have.
func garbageOf(n *node) (size int64) {
	needed := map[string]bool{}
	if _, scan, err := store.ScanSnapshot(bytes.NewReader(n.machine.store.Snapshot())); err == nil {
		_ = scan(func(id store.ValueID) { needed[string(id)] = true }) // it was just written
	}
	_ = n.values.engine.IDs(func(id store.ValueID) error {
		if !needed[string(id)] {
			size += int64(id.Size())
		}
		return nil
	})
	return size
}
