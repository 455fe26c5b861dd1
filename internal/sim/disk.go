package sim

import (
	"io"

	"veche/internal/consensus/replica"
	"veche/raft"
	"veche/wal"
)

func (w *World) identity(i int) wal.Identity {
	return wal.Identity{Member: w.nodes[i].id, Name: name(i)}
}

// newDisk returns an empty disk, which calls the world before each operation.
func newDisk(w *World, i int) *wal.MemFS {
	w.nodes[i].faults, w.nodes[i].dir = diskFaults{batches: map[string]batch{}}, "data"
	w.nodes[i].values = nodeValues{}
	d := wal.NewMemFS()
	d.Fail = func(op wal.Op, name string, off int64) error { return w.diskOp(i, op, name, off) }
	return d
}

func openLog(w *World, i int) (*wal.Log, error) {
	return wal.Open(w.nodes[i].disk, w.nodes[i].dir, w.identity(i), w.logOptions(i))
}

func (w *World) logOptions(i int) wal.Options {
	opt := wal.Options{SegmentBytes: w.segmentBytes, Salvage: true, Random: func() uint64 { return w.nodes[i].rand.Uint64() | 1 }}
	if !w.opt.Story { // as in a server, so that no boot is repeated on a restored disk
		opt.Boot = raft.Boot(w.wallClock(i))
	}
	return opt
}

// loadSnapshot opens the snapshot that the log starts from.
func loadSnapshot(l *wal.Log, i raft.Index) (io.ReadCloser, error) {
	return l.OpenSnapshot(group, i)
}

// saveSnapshot makes a captured state durable.
func saveSnapshot(l *wal.Log, c *replica.Capture) error {
	return c.Save(l)
}

// presetDisk writes the contents that a story gives a disk before the first start.
func presetDisk(w *World, i int, r *raft.Restored) error {
	l, err := openLog(w, i)
	if err != nil {
		return err
	}
	hard := r.Hard
	hard.Cluster = raft.ClusterID{'s', 't', 'o', 'r', 'y'}
	write := raft.Write{Seq: 1, HardChanged: true, Hard: hard, Entries: r.Entries}
	w.witness.wrote(i, &write, 0)
	if err := l.Append([]wal.Record{{Group: group, Write: write}}); err != nil {
		return err
	}
	if err := l.Sync(); err != nil {
		return err
	}
	w.witness.synced(i, 1)
	return l.Close()
}
