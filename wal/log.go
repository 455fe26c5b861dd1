package wal

import (
	"errors"
	"slices"
	"sync"

	"veche/internal/sys/longlock"
	"veche/raft"
)

// Options of a Log. Only Random is required.
type Options struct {
	// SegmentBytes is the size of a segment's file; 0 means 16 MiB. A write that is larger
	// makes its segment larger.
	SegmentBytes int64
	// Random returns random numbers for the directory's incarnation.
	Random func() uint64
	// Boot is the smallest number that Open may choose for its boot; 0 means one more than
	// the last. With milliseconds since 1970, a directory that was restored from a copy
	// uses no number twice.
	Boot raft.Boot
	// Clock returns monotonic nanoseconds, to measure syncs with (see Stats). If it is nil,
	// they are not measured.
	Clock func() int64
	// Salvage opens even a damaged log if the newest term and vote of every group are
	// certain: with the entries before the first damage, the newest intact snapshot,
	// Restored.Damaged, and on the disk the standing Damaged. It also reads the recorded
	// snapshots once, to check them.
	Salvage bool
	// Conversion matters only for a directory of format 2.
	Conversion Conversion
	// Loaded, if not nil, receives the size of each write that Open reads into memory. An error
	// ends Open, and is returned by it.
	Loaded func(bytes int) error
	// Beside, if not nil, is called by Make and Rewrite to add other files durably, before the directory
	// is complete. The FS must be able to remove them.
	Beside func() error
	// Disposable says that no later process needs the directory, so that Missing reports nothing.
	Disposable bool
}

// Record is one write of one group.
type Record struct {
	Group raft.GroupID
	Write raft.Write
}

// Stats counts what a Log has done since Open. Bytes are those of the files.
type Stats struct {
	Appended  uint64 // bytes of frames that carry records
	Records   uint64
	Syncs     uint64 // of segments, by Sync and at the end of a segment
	Segments  int    // files that are not released yet, including the current one
	Created   uint64 // segments that were filled with zeros
	Recycled  uint64 // segments that reuse the file of a released one
	Removed   uint64 // released segments that were removed
	Waited    uint64 // times that the next segment was needed before it was prepared
	Torn      int    // frames that Open found after a torn end, and erased
	Unsynced  int64  // bytes that Open found after the last position known to be durable, and made durable
	Snapshots uint64 // snapshots that were committed
	Received  uint64 // snapshots that were received
	// SyncTimes[i] counts the syncs of segments that took at most SyncBounds[i], but longer
	// than the bound before; the last element counts the longest ones. SyncNanos is the sum
	// of all times. Both need Options.Clock.
	SyncTimes [len(SyncBounds) + 1]uint64
	SyncNanos uint64
}

// SyncBounds are nanoseconds: 1 ms, 2 ms, 4 ms, and so on up to 8.192 s.
var SyncBounds = [14]int64{1e6, 2e6, 4e6, 8e6, 16e6, 32e6, 64e6, 128e6, 256e6, 512e6, 1024e6, 2048e6, 4096e6, 8192e6}

// Log is the durable log of one data directory. Append and Sync belong to the writer: one
// goroutine calls them. Prepare, Stats and the methods for snapshots may be called from
// others at the same time.
type Log struct {
	fs          FS
	dir         string
	id          Identity
	incarnation raft.Incarnation
	boot        raft.Boot
	lastBoot    raft.Boot
	lock        interface{ Close() error }
	clock       func() int64    // to measure syncs with, or nil
	loaded      func(int) error // Options.Loaded
	attempt     File            // the file of NoteAttempt; nil before the first call

	// Used by the writer only.
	groups    map[raft.GroupID]*group
	order     []*group // by id; see sorted
	sealed    []sealed // by number
	file      File     // the current segment
	number    uint64
	oldest    uint64 // as in its head
	fileSize  int64
	tail      int64 // position of the next frame
	synced    int64 // the current segment is durable up to here
	proven    int64 // a durable frame proves that it is, up to here
	seed      uint32
	buf       []byte // frames to be written at bufAt
	bufAt     int64
	scratch   [32]byte       // input of a checksum
	own       [sealSize]byte // a mark or a seal
	tally     tally          // of the current segment
	repeated  raft.Write     // the write that put encodes, with the hard state added
	appended  uint64         // bytes, by the current Append
	stale     bool           // there may be segments to release, after a cut or the head of a segment
	recording bool           // a snapshot was recorded since the last sync
	outsized  uint64         // the number of a segment that shed has found too large, or 0

	// Set by Open.
	restored map[raft.GroupID]raft.Restored
	salvaged error
	trail    bootTrail
	older    olderFormat // nil unless the files are of format 2; then they are only read

	prepareMu longlock.Mutex // held while a segment is made, recycled or removed
	making    bool           // Make is at work, and there is no identity yet

	smallMu longlock.Mutex    // guards: small; held while such a file is written or scrubbed
	small   map[string][]byte // the contents of the small files, by name

	mu        sync.Mutex // guards what follows
	dead      error
	size      int64  // of new segments; it does not change during Open
	format    uint32 // as in identity
	ready     File   // the prepared segment, or nil
	readySize int64  // its size
	awaited   bool   // the writer waits for prepareMu
	next      uint64 // the number of the segment to be prepared
	released  []uint64
	durable   extent
	place     place
	most      int                         // segments in use at a time since a snapshot was recorded
	usual     int                         // the same before that, so the log will need as many again
	saving    bool                        // no free segment is kept
	recorded  map[raft.GroupID]raft.Index // newest snapshot that is durably recorded
	outdated  bool                        // there may be snapshot files to remove
	stats     Stats
}

// Open locks the data directory dir, creates it if it does not exist, and recovers what it
// holds. It reads the segments that are still needed; memory is bounded by the entries that
// are not cut. A directory of format 2 is converted first, which needs room for a copy of it.
//
// It fails, without having changed anything, if another process has locked the directory,
// if it belongs to another member (ErrForeign), or if it is damaged (ErrDamaged) beyond
// what Options.Salvage allows.
func Open(fs FS, dir string, id Identity, opt Options) (*Log, error) {
	size, err := opt.check(id)
	if err != nil {
		return nil, err
	}
	if err := fs.MkdirAll(dir); err != nil {
		return nil, wrap("make data directory "+dir, err)
	}
	lock, err := fs.Lock(dir + "/" + lockName)
	if errors.Is(err, ErrLocked) {
		return nil, wrap("data directory "+dir+" is in use by another process", err)
	}
	if err != nil {
		return nil, wrap("lock data directory "+dir, err)
	}
	l := &Log{
		fs: fs, dir: dir, id: id, size: size, lock: lock, clock: opt.Clock, loaded: opt.Loaded,
		groups: map[raft.GroupID]*group{}, restored: map[raft.GroupID]raft.Restored{},
		recorded: map[raft.GroupID]raft.Index{}, small: map[string][]byte{},
	}
	if err := l.start(&opt); err != nil {
		l.release()
		return nil, err
	}
	if !opt.Disposable {
		l.findPlace()
	}
	return l, nil
}

// check returns the size of a segment, or what is wrong with the options.
func (o Options) check(id Identity) (int64, error) {
	size := o.SegmentBytes
	if size == 0 {
		size = segmentBytesDefault
	}
	switch {
	case o.Random == nil:
		return 0, wrap("open the log", optionError("Options.Random is missing: the directory's incarnation must be drawn at random"))
	case size < segmentBytesMin || size > segmentBytesMax:
		return 0, wrap("open the log", optionError("Options.SegmentBytes must be between 512 and 1 GiB"))
	case len(id.Name) > nameBytesMax || len(id.Token) > nameBytesMax:
		return 0, wrap("open the log", optionError("a name is longer than 1024 bytes"))
	}
	return (size + 511) &^ 511, nil
}

type optionError string

func (o optionError) Error() string { return string(o) }

// Identity identifies the member to which the log belongs.
func (l *Log) Identity() Identity { return l.id }

// Incarnation identifies the directory. It was drawn at random when the directory was made.
func (l *Log) Incarnation() raft.Incarnation { return l.incarnation }

// Boot is the number of this Open of the directory. It grows with each.
func (l *Log) Boot() raft.Boot { return l.boot }

// LastBoot is the number of the previous Open, or 0 if this is the first.
func (l *Log) LastBoot() raft.Boot { return l.lastBoot }

// Salvaged returns the damage despite which Open succeeded (see Options.Salvage), or nil.
func (l *Log) Salvaged() error { return l.salvaged }

// Groups returns the groups that the log held at Open, in increasing order.
func (l *Log) Groups() []raft.GroupID { return sortedKeys(l.restored) }

func sortedKeys[V any](m map[raft.GroupID]V) []raft.GroupID {
	ids := make([]raft.GroupID, 0, len(m))
	for id := range m {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// Restored returns what the log held of a group at Open, or the zero value if it did not
// know the group. The log keeps it until Release.
func (l *Log) Restored(g raft.GroupID) raft.Restored {
	must(l.restored != nil, "Restored was called after Release")
	return l.restored[g]
}

// Release frees what Restored and Groups return, once all cores have started. Restored must
// not be called afterwards: it would describe an empty disk, so it panics.
func (l *Log) Release() { l.restored = nil }

// Append appends the records to the log, in order. They are durable once a later Sync
// returns nil; before, a power cut leaves each record whole or not at all, and none without
// those before it. Append does not keep the records' slices.
//
// If a record cannot follow what its group has (a gap, a cut beyond the snapshot) or a
// write fails, the log is dead. After ErrTooLarge it is not, and nothing was written.
func (l *Log) Append(records []Record) error {
	if err := l.alive(); err != nil {
		return err
	}
	for i := range records {
		if tooLarge(&records[i].Write) {
			return ErrTooLarge
		}
	}
	for i := range records {
		if err := l.put(&records[i]); err != nil {
			return l.die(err)
		}
	}
	if err := l.flush(); err != nil {
		return l.die(err)
	}
	l.mu.Lock()
	l.stats.Records += uint64(len(records))
	l.stats.Appended += l.appended
	l.appended = 0
	l.mu.Unlock()
	return nil
}

// Sync makes everything appended durable. After an error the log is dead.
func (l *Log) Sync() error {
	if err := l.alive(); err != nil {
		return err
	}
	if l.tail == l.synced {
		return nil
	}
	if err := l.syncSegment(); err != nil {
		return l.die(wrap("a failed sync of "+l.current(), err))
	}
	l.proven, l.synced = l.synced, l.tail // the frames that are durable now prove that those before them are
	if err := l.mark(); err != nil {
		_ = l.die(err) // what was appended is durable nevertheless
	}
	l.afterSync()
	return nil
}

// Proven returns the current segment's file, and up to where the next Open recognizes
// damage in it for certain, as in all segments before. What follows was declared durable by
// a mark that a power cut may have taken; without it, damage there looks like a torn end.
// Only the writer may call it.
func (l *Log) Proven() (file string, off int64) { return l.current(), l.proven }

// syncSegment syncs the current segment, and measures how long it takes.
func (l *Log) syncSegment() error {
	if l.clock == nil {
		return l.file.Sync()
	}
	start := l.clock()
	err := l.file.Sync()
	took := l.clock() - start
	at := 0
	for at < len(SyncBounds) && took > SyncBounds[at] {
		at++
	}
	l.mu.Lock()
	l.stats.SyncTimes[at]++
	l.stats.SyncNanos += uint64(max(took, 0))
	l.mu.Unlock()
	return err
}

// burst returns how much of a new segment or snapshot is synced at once, and so may delay a sync of the log.
// That is as little as allows burstRate with this disk's syncs. If these are not measured, it is most.
func (l *Log) burst(most int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.clock == nil {
		return most
	}
	micros := int64(l.stats.SyncNanos / max(l.stats.Syncs, 1) / 1000)
	return min(max(micros*burstRate/1_000_000&^(burstBytesMin-1), burstBytesMin), most)
}

// Stats returns what the log has done since Open.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stats
}

// Close makes everything appended durable, writes a mark that says so, and unlocks the
// directory. If the log is dead, it only unlocks the directory.
func (l *Log) Close() error {
	l.prepareMu.Lock() // wait for a running Prepare
	defer l.prepareMu.Unlock()
	err := l.alive()
	if err == nil {
		if err = l.Sync(); err == nil {
			err = l.file.Sync() // the mark
		}
	} else if err == errReading {
		err = nil
	}
	l.mu.Lock()
	if l.dead == nil {
		l.dead = ErrClosed
	}
	l.mu.Unlock()
	if e := l.release(); err == nil {
		err = e
	}
	return err
}

func (l *Log) release() error {
	var err error
	closing := func(c interface{ Close() error }) {
		if e := c.Close(); err == nil {
			err = e
		}
	}
	if l.file != nil {
		closing(l.file)
		l.file = nil
	}
	if l.ready != nil {
		closing(l.ready)
		l.ready = nil
	}
	if l.attempt != nil {
		closing(l.attempt)
		l.attempt = nil
	}
	if l.lock != nil {
		closing(l.lock)
		l.lock = nil
	}
	return err
}

// put appends one encoded record to the buffer.
func (l *Log) put(r *Record) error {
	w := &r.Write
	g := l.groups[r.Group]
	if what := g.check(w); what != "" {
		return wrap("append to group "+hex(uint64(r.Group)), optionError(what))
	}
	if floor := floorOf(w); floor != 0 {
		if err := l.raiseFormat(floor); err != nil {
			return err
		}
	}
	if w.PromiseChanged {
		if err := l.writePromise(r.Group, w.Promise); err != nil {
			return err
		}
	}
	start := len(l.buf)
	l.buf = append(l.buf, make([]byte, frameHeaderSize)...)
	if g != nil && g.changed && !w.HardChanged {
		l.repeated = *w
		l.repeated.HardChanged, l.repeated.Hard = true, g.hard
		l.buf = raft.AppendWrite(l.buf, &l.repeated)
		l.repeated = raft.Write{}
	} else {
		l.buf = raft.AppendWrite(l.buf, w)
	}
	n := len(l.buf) - start - frameHeaderSize
	size := frameSize(n)
	if w.Snapshot != nil || w.Cut != nil {
		var back raft.Write // a write that cannot be decoded must not be written
		if err := raft.DecodeWrite(l.buf[start+frameHeaderSize:], &back); err != nil {
			return wrap("append to group "+hex(uint64(r.Group)), err)
		}
	}
	l.buf = append(l.buf, make([]byte, size-int64(frameHeaderSize+n))...)
	if l.tail+size+sealSize > l.fileSize || l.leavesEarly() {
		if err := l.roll(start, size); err != nil {
			return err
		}
		start = 0
	}
	created := g == nil
	if created {
		if g = l.group(r.Group); g == nil {
			return wrap("append to group "+hex(uint64(r.Group)), optionError("there are 32768 groups already"))
		}
	}
	changed := w.HardChanged && w.Hard != g.hard
	l.tally.add(changed, created)
	g.changed = g.changed || changed
	g.place(w)
	f := frame{kind: frameWrite, length: uint32(n), group: r.Group, synced: uint32(l.synced), boot: uint32(l.boot), tally: l.tally}
	drop := g.drops(w.Cut)
	if drop {
		f.kind = frameReset
	}
	snapshotMoved, cutMoved := g.advance(w, drop)
	l.recording = l.recording || snapshotMoved
	l.stale = l.stale || cutMoved
	putFrame(l.buf[start:], &l.scratch, l.seed, l.tail, &f)
	l.tail += size
	l.appended += uint64(size)
	if len(l.buf) >= flushBytes {
		return l.flush()
	}
	return nil
}

// tooLarge reports whether a write may be larger than the largest frame.
func tooLarge(w *raft.Write) bool {
	const overhead = 64 // more than an encoded entry adds to its data
	n := int64(overhead)
	for i := range w.Entries {
		n += overhead + int64(len(w.Entries[i].Data))
	}
	return n > frameBytesMax-snapshotHeadMax
}

// flush writes the buffer to the current segment.
func (l *Log) flush() error {
	if len(l.buf) == 0 {
		return nil
	}
	if _, err := l.file.WriteAt(l.buf, l.bufAt); err != nil {
		return wrap("a failed write to "+l.current(), err)
	}
	l.bufAt += int64(len(l.buf))
	l.buf = l.buf[:0]
	if cap(l.buf) > bufferKeepMax {
		l.buf = nil
	}
	return nil
}

// mark writes, at the position of the next frame, that everything before it is durable. The
// mark itself is not synced: it reaches the disk with the next batch, or by itself when the
// machine is idle.
func (l *Log) mark() error {
	f := frame{kind: frameMark, synced: uint32(l.synced), boot: uint32(l.boot), tally: l.tally}
	putFrame(l.own[:], &l.scratch, l.seed, l.tail, &f)
	if _, err := l.file.WriteAt(l.own[:frameHeaderSize], l.tail); err != nil {
		return wrap("a failed write to "+l.current(), err)
	}
	return nil
}

// afterSync counts a sync of the log, and releases the segments that are no longer needed.
func (l *Log) afterSync() {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.noteExtent()
	l.stats.Syncs++
	if l.recording {
		l.recording = false
		l.outdated = true
		l.usual, l.most = l.most, 0
		for _, g := range l.sorted() {
			l.recorded[g.id] = g.snapshot.Index
		}
	}
	if !l.stale {
		return
	}
	l.stale = false
	for len(l.sealed) > 0 && !l.sealed[0].needed() {
		l.released = append(l.released, l.sealed[0].number)
		l.sealed = l.sealed[1:]
		l.stats.Segments--
	}
}

// group returns a group, which it adds if it is new, or nil if there are too many.
func (l *Log) group(id raft.GroupID) *group {
	if g := l.groups[id]; g != nil {
		return g
	}
	if len(l.groups) >= groupsMax {
		return nil
	}
	g := &group{id: id}
	l.groups[id] = g
	return g
}

// sorted returns the groups by id. Groups are only ever added.
func (l *Log) sorted() []*group {
	if len(l.order) != len(l.groups) {
		l.order = make([]*group, 0, len(l.groups))
		for _, id := range sortedKeys(l.groups) {
			l.order = append(l.order, l.groups[id])
		}
	}
	return l.order
}

func (l *Log) current() string { return l.dir + "/" + segmentName(l.number) }

// alive returns why the log no longer works, or nil.
func (l *Log) alive() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dead
}

// die makes the log dead, if it is not yet, and returns the first error.
func (l *Log) die(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dead == nil {
		l.dead = &deadError{err}
	}
	return l.dead
}
