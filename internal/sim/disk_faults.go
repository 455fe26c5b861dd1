package sim

import (
	"errors"

	"veche/raft"
	"veche/wal"
)

// diskFaults are the current faults of a node's disk.
type diskFaults struct {
	fails     wal.Op           // the next such operation fails; 0 if none will
	failed    bool             // an operation has failed since the process started
	full      bool             // there is little room
	rotten    bool             // a bit has changed since it was last opened
	rotted    bool             // a bit has changed at some time
	salvaging bool             // an Open of the rotten disk did not return, and may have salvaged the log
	batches   map[string]batch // of each segment
	tears     bool             // the power fails during its next write
	torn      bool             // that has happened since the log was last opened
}

// batch is where the writes to a segment began since its last sync, and before it. What
// stands before last is known to be durable from what stands there: a bit that changes
// behind it may look like a torn write.
type batch struct {
	last, now int64
	open      bool // there were writes since the last sync
}

// note returns b after an operation on its segment.
func (b batch) note(op wal.Op, off int64) batch {
	switch {
	case op == wal.OpWrite && !b.open:
		b.now, b.open = off, true
	case op == wal.OpSync && b.open:
		b.last, b.open = b.now, false
	}
	return b
}

// diskOp is called before an operation on a file of a server. Once the server has ended
// there, every operation fails.
func (w *World) diskOp(i int, op wal.Op, name string, off int64) error {
	err := w.failDiskOp(i, op, name)
	// A sync that fails makes nothing durable, so it does not prove the batch before it.
	if batches := w.nodes[i].faults.batches; (op == wal.OpWrite || op == wal.OpSync && err == nil) && hasSuffix(name, ".wal") {
		batches[name] = batches[name].note(op, off)
	}
	return err
}

// failDiskOp returns the error of an operation on a file, if a fault is due there.
func (w *World) failDiskOp(i int, op wal.Op, name string) error {
	n := &w.nodes[i]
	if n.dying != nil {
		return wal.ErrCrashed
	}
	if n.faults.fails == op {
		n.faults.fails, n.faults.failed = 0, true
		w.fault(Server(raft.NodeID(i+1)) + " has a disk that fails: " + opWords[op] + " " + name)
		return wal.ErrIO
	}
	at := atDisk
	if n.opening {
		at = atOpening
	}
	if w.armed.waits[at] == 0 {
		return nil
	}
	if n.dying = w.takeArmed(i, at, factsOfFile(op, name)); n.dying != nil {
		return wal.ErrCrashed
	}
	return nil
}

var opWords = [wal.OpSync + 1]string{wal.OpCreate: "create", wal.OpRename: "rename", wal.OpSyncDir: "sync", wal.OpRead: "read",
	wal.OpWrite: "write", wal.OpSync: "sync"}

// diskFailed reports whether the server has ended during an operation on its disk: at an
// armed point, or because the disk failed or was full, after which a server stops. An error
// without such a cause breaks a promise.
func (w *World) diskFailed(i int, what string, err error) bool {
	n := &w.nodes[i]
	if a := n.dying; a != nil {
		n.dying = nil
		a.power = true // a write is torn only by a power cut
		w.ends(i, a)
		return true
	}
	if err == nil {
		return false
	}
	if weather && (n.faults.failed && errors.Is(err, wal.ErrIO) || n.faults.full && errors.Is(err, wal.ErrNoSpace)) {
		w.fault(name(i) + " stops: it cannot " + what)
		w.Crash(i)
		w.planRestart(i, raft.Duration(n.wear.LogBetween(int64(50*raft.Millisecond), int64(2*raft.Second))))
		return true
	}
	if weather && n.faults.rotten && errors.Is(err, wal.ErrDamaged) {
		w.fault(name(i) + " cannot " + what + ", and is of no use any more")
		w.leave(i, partLost)
		return true
	}
	w.witness.must(false, DiskRemembers, func() string { return name(i) + " cannot " + what + ": " + err.Error() })
	return true
}

// cameUp shows the witness what a disk holds after a start. Only the Open that salvages a log sets
// Restored.Damaged. If that Open was interrupted, the next one shows the loss by the standing alone,
// which may have been Damaged or Removed before. Such a server does not count either way.
func (w *World) cameUp(i int, disk raft.Restored) {
	f := &w.nodes[i].faults
	if s := disk.Hard.Standing; f.salvaging && (s == raft.Damaged || s == raft.Removed) {
		disk.Damaged = true
	}
	f.salvaging = false
	w.witness.restarted(i, &disk, f.rotted)
}

// rot changes a bit of one of a node's files, unless the other nodes need it, and restarts
// its machine.
func (w *World) rot(i int, r *Rand, down raft.Duration) bool {
	if !w.in(i) || !w.survivesWithout(1<<i) || w.now-w.askedAt < raft.Time(raft.Second) {
		return false
	}
	return w.flip(i, r, down)
}

// flip is rot without regard to the other nodes.
func (w *World) flip(i int, r *Rand, down raft.Duration) bool {
	n := &w.nodes[i]
	names, err := n.disk.List(n.dir)
	if err != nil || len(names) == 0 {
		return false
	}
	file := n.dir + "/" + names[r.Intn(len(names))]
	size, _ := n.disk.Length(file)
	if hasSuffix(file, ".wal") {
		size = min(size, n.faults.batches[file].last)
	}
	if size == 0 {
		return false
	}
	if !n.disk.Rot(file, r.Between(0, size-1), 1<<r.Intn(8)) {
		return false
	}
	n.faults.rotten, n.faults.rotted = true, true
	w.fault(name(i) + " has a bit of " + file + " changed")
	if n.up {
		w.PowerCut(i)
		w.planRestart(i, down)
	}
	return true
}

// fill leaves little free space on a disk; room ends that.
func (w *World) fill(i int, room int64) {
	n := &w.nodes[i]
	n.faults.full = true
	n.disk.SetSpace(n.disk.Used() + room)
	w.fault(name(i) + " has a disk with room for " + num(uint64(room)) + " bytes")
}

func (w *World) room(i int) {
	if n := &w.nodes[i]; n.faults.full {
		n.faults.full = false
		n.disk.SetSpace(0)
		w.fault(name(i) + " has room on its disk again")
	}
}

// Tear cuts a server's power during a write to its log: the current one, or the next. Half
// of the last record is on the disk.
func (w *World) Tear(i int) {
	n := &w.nodes[i]
	n.faults.tears = true
	if n.syncing {
		w.tearNow(i)
	}
}

// tearNow cuts the power if Tear was called, and reports whether it did.
func (w *World) tearNow(i int) bool {
	n := &w.nodes[i]
	if !n.faults.tears {
		return false
	}
	n.faults.tears = false
	w.fault(name(i) + " loses power")
	w.stop(i)
	if n.faults.torn = n.disk.CrashMid(); n.faults.torn {
		w.fault(name(i) + " has half of its last record on its disk")
	}
	return true
}

// crashDisk does to a disk what a killed process or a power cut does. After a power cut,
// nothing, everything, or some of the sectors that were not synced are kept, as the seed
// decides; sectors may be torn.
func crashDisk(w *World, i int, power bool) {
	n := &w.nodes[i]
	if !power {
		n.disk.Kill()
		return
	}
	if weather && w.loseUnsynced(i) {
		return
	}
	for name, b := range n.faults.batches { // independent of each other, so the order does not matter
		b.open = false // what was not synced proves nothing
		n.faults.batches[name] = b
	}
	const sector = 512
	switch mode := n.wear.Intn(4); {
	case mode == 0:
		n.disk.Crash(nil)
	case mode == 1:
		n.disk.Crash(func(int) bool { return true })
	case weather && w.torn:
		n.disk.CrashTorn(func(int) int {
			switch n.wear.Intn(3) {
			case 0:
				return 0
			case 1:
				return sector
			}
			return n.wear.Intn(sector + 1)
		})
	default:
		n.disk.Crash(func(int) bool { return n.wear.Chance(1, mode) })
	}
}
