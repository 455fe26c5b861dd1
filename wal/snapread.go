package wal

import (
	"io"

	"veche/raft"
)

// SnapshotReader reads one snapshot file, even after Prepare has removed it. It holds one
// block in memory. One goroutine calls Read; the other methods but Close may be called from
// others at the same time.
type SnapshotReader struct {
	file  File
	name  string
	head  snapshotHead
	sums  blocks
	block []byte // the last one that Read has checked
	left  []byte // the part of block that is still to be read
	next  int64  // the position of the next block
	err   error  // the error that Read ended with
}

// OpenSnapshot opens the snapshot of group g at index, and checks its head. If the file is
// missing or damaged, the error is ErrDamaged, since it was durable before it was recorded;
// if it is missing, also io/fs.ErrNotExist.
func (l *Log) OpenSnapshot(g raft.GroupID, index raft.Index) (*SnapshotReader, error) {
	return l.openSnapshot(l.dir+"/"+snapshotName(g, index), g, index)
}

// OpenOldestSnapshot opens the oldest snapshot file of group g, or returns nil unless that is the
// recorded one: what another file refers to may never have arrived. No start of the log will use an older
// one, even after a power cut.
func (l *Log) OpenOldestSnapshot(g raft.GroupID) (*SnapshotReader, error) {
	names, err := l.fs.List(l.dir)
	if err != nil {
		return nil, wrap("list data directory "+l.dir, err)
	}
	for _, name := range names { // by index, since they are sorted
		if id, index, ok := snapshotParts(name); ok && id == g {
			if index != l.recordedIndex(g) {
				break
			}
			if err := l.fs.SyncDir(l.dir); err != nil {
				return nil, wrap("sync directory "+l.dir, err)
			}
			r, err := l.OpenSnapshot(g, index)
			if err != nil && index != l.recordedIndex(g) {
				break // a newer one has just replaced it
			}
			return r, err
		}
	}
	return nil, nil
}

func (l *Log) openSnapshot(name string, g raft.GroupID, index raft.Index) (*SnapshotReader, error) {
	f, err := l.fs.Open(name)
	if missing(err) {
		return nil, &DamageError{File: name, Group: g, What: "the snapshot is missing", missing: true}
	}
	if err != nil {
		return nil, wrap("open snapshot "+name, err)
	}
	r := &SnapshotReader{file: f, name: name, head: snapshotHead{group: g, base: raft.Base{Index: index}}}
	open := (*SnapshotReader).open
	if l.older != nil {
		open = l.older.openSnapshot
	}
	if err := open(r); err != nil {
		_ = f.Close()
		return nil, err
	}
	return r, nil
}

func (r *SnapshotReader) open() error {
	size, err := r.file.Size()
	if err != nil {
		return wrap("read snapshot "+r.name, err)
	}
	b := make([]byte, min(size, snapshotFixed))
	if err := r.fill(b, 0); err != nil {
		return err
	}
	if what := r.head.fixed(b); what != "" {
		return r.damage(0, what)
	}
	if size != r.head.size() {
		return r.damage(min(size, r.head.size()), "the length of the snapshot does not match its head")
	}
	b = make([]byte, r.head.front)
	if err := r.fill(b, 0); err != nil {
		return err
	}
	if what := r.head.whole(b); what != "" {
		return r.damage(0, what)
	}
	r.sums, r.next = r.head.blocks(), r.head.front
	return nil
}

func (r *SnapshotReader) fill(b []byte, off int64) error {
	if err := readFull(r.file, b, off); err != nil {
		return wrap("read snapshot "+r.name, err)
	}
	return nil
}

func (r *SnapshotReader) damage(off int64, what string) error {
	return &DamageError{File: r.name, Offset: off, Group: r.head.group, What: what}
}

// Base returns the index, term and configuration of the snapshot.
func (r *SnapshotReader) Base() raft.Base { return r.head.base }

// Size returns the length of the file.
func (r *SnapshotReader) Size() int64 { return r.head.size() }

// Data returns the length of the data that Read returns in all.
func (r *SnapshotReader) Data() uint64 { return r.head.data }

// Read reads the data. Every byte was checked: for a bad block the error is an ErrDamaged
// that names its place.
func (r *SnapshotReader) Read(p []byte) (int, error) {
	if len(r.left) == 0 && r.err == nil {
		r.block, r.err = r.load(&r.sums, r.next, r.block)
		r.next += int64(len(r.block))
		r.left = r.block[:max(len(r.block)-blockSum, 0)]
	}
	if len(r.left) == 0 {
		return 0, r.err
	}
	n := copy(p, r.left)
	r.left = r.left[n:]
	return n, nil
}

// load reads the block at off into b, which may be nil, and checks it. The last one is good
// only if all checksums together are those of the head.
func (r *SnapshotReader) load(s *blocks, off int64, b []byte) ([]byte, error) {
	n := min(r.head.size()-off, blockBytes+blockSum)
	if n > 0 && b == nil {
		b = make([]byte, n)
	}
	b = b[:max(n, 0)]
	if n > 0 {
		if err := r.fill(b, off); err != nil {
			return nil, err
		}
		if !s.holds(b) {
			return nil, r.damage(off, "the checksum of a block of the snapshot is wrong")
		}
	}
	switch {
	case off+n < r.head.size():
	case s.chain != r.head.sum:
		return nil, r.damage(r.head.front, "the snapshot's blocks do not match its head")
	case n == 0:
		return nil, io.EOF
	}
	return b, nil
}

// Verify reads and checks the whole file. It does not affect Read.
func (r *SnapshotReader) Verify() error {
	s := blocks{seed: r.sums.seed}
	var b []byte
	for off := r.head.front; ; off += int64(len(b)) {
		var err error
		if b, err = r.load(&s, off, b); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// ReadAt reads the bytes of the file unchecked: it is for a peer, which checks what it
// receives.
func (r *SnapshotReader) ReadAt(p []byte, off int64) (int, error) { return r.file.ReadAt(p, off) }

// Close closes the file.
func (r *SnapshotReader) Close() error { return r.file.Close() }

var _ io.ReadCloser = (*SnapshotReader)(nil)
