package replica

import (
	"errors"
	"hash/crc32"
	"slices"

	"veche/raft"
	"veche/wal"
)

// Keeper reads the snapshot files that peers fetch, and writes those that this process
// receives: it carries out SnapshotWork. It also reads the entries that are only on disk.
// It belongs to one goroutine, which need not be the
// Loop's, and must be closed.
type Keeper struct {
	// Annex, if not nil, is that of the only group. Set it before the first work.
	Annex Annex
	// View calls a function while no entry is being applied. Set it with Annex, if the Applier has another goroutine.
	View func(func())

	log       *wal.Log
	sending   []*sendingSnapshot // open files that peers fetch
	receiving []receivingSnapshot
}

type sendingSnapshot struct {
	group raft.GroupID
	file  snapshotFile
	r     *wal.SnapshotReader
	begun bool   // a peer has requested the first chunk
	sound bool   // the whole file was verified since
	annex Lender // may be nil
}

func (o *sendingSnapshot) close() {
	if o.r != nil {
		_ = o.r.Close() // nothing was written
	}
	o.endLoan()
}

func (o *sendingSnapshot) endLoan() {
	if o.annex != nil {
		o.annex.Release()
		o.annex = nil
	}
}

type receivingSnapshot struct {
	group raft.GroupID
	file  snapshotFile
	r     *wal.SnapshotReceiver
	annex Borrower // once the file is complete, if it refers to an Annex
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var (
	errChunkSum   = errors.New("a chunk of the snapshot arrived damaged")
	errNotBegun   = errors.New("a chunk has arrived for a snapshot that is not being received")
	errIncomplete = errors.New("the snapshot is not complete, though all of it was received")
)

// NewKeeper returns a Keeper of the snapshots of a log.
func NewKeeper(log *wal.Log) *Keeper { return &Keeper{log: log, View: func(f func()) { f() }} }

// Do carries out w and stores the result in it, for Loop.Kept. It takes as long as the disk
// takes for the bytes of w; resuming a file takes as long as reading what was received of
// it.
func (k *Keeper) Do(w *SnapshotWork) {
	switch w.kind {
	case workPin:
		_, _ = k.openFile(w.Group, w.file) // an error is reported when a peer requests the file
	case workRead:
		k.read(w)
	case workRelease:
		k.release(w)
	case workEndLoan:
		if o := k.sendingOf(w.Group, w.file); o != nil {
			o.endLoan()
		}
	case workOpen:
		k.open(w)
	case workWrite:
		k.write(w)
	case workFinish:
		k.finish(w)
	case workLoad:
		w.log, w.err = k.load(w)
	case workPause:
		k.closeReceiver(w, (*wal.SnapshotReceiver).Close)
	case workDrop:
		k.closeReceiver(w, (*wal.SnapshotReceiver).Discard)
	}
}

// Close closes all files. What was received remains for the next start.
func (k *Keeper) Close() {
	for _, o := range k.sending {
		o.close()
	}
	for _, a := range k.receiving {
		a.r.Close()
	}
	k.sending, k.receiving = nil, nil
}

// sendingOf returns an open snapshot file, or nil.
func (k *Keeper) sendingOf(g raft.GroupID, file snapshotFile) *sendingSnapshot {
	for _, o := range k.sending {
		if o.group == g && o.file.index == file.index {
			return o
		}
	}
	return nil
}

// openFile returns an open snapshot file, and opens it if needed.
func (k *Keeper) openFile(g raft.GroupID, file snapshotFile) (*sendingSnapshot, error) {
	if o := k.sendingOf(g, file); o != nil {
		if o.annex == nil && k.Annex != nil {
			o.annex = k.Annex.Lend() // if something was freed since workEndLoan, the file is gone for the peer
		}
		return o, nil
	}
	o := &sendingSnapshot{group: g}
	if k.Annex != nil {
		o.annex = k.Annex.Lend() // first, since it keeps only what existing files need
	}
	r, err := k.log.OpenSnapshot(g, file.index)
	if err != nil {
		o.close()
		return nil, err
	}
	o.file, o.r = snapshotFile{file.index, r.Base().Term}, r
	k.sending = append(k.sending, o)
	return o, nil
}

// read reads a part of a file. If it cannot, the file is gone for the peer, which then asks
// its leader for another. A peer that begins a file a second time may have received damaged
// bytes; the whole file is verified then, once.
func (k *Keeper) read(w *SnapshotWork) {
	o, err := k.openFile(w.Group, w.file)
	if err == nil && o.file == w.file && w.request != nil {
		o.lend(w)
		return
	}
	if err != nil || o.file != w.file || w.offset > uint64(o.r.Size()) {
		w.gone, w.err = true, err
		return
	}
	r := o.r
	if w.offset == 0 {
		if o.begun && !o.sound {
			if err := r.Verify(); err != nil {
				k.release(w)
				w.gone, w.err = true, err
				return
			}
			o.sound = true
		}
		o.begun = true
	}
	w.total = uint64(r.Size())
	w.data = make([]byte, min(uint64(w.length), w.total-w.offset))
	if n, err := r.ReadAt(w.data, int64(w.offset)); n < len(w.data) {
		w.gone, w.err, w.data = true, err, nil
		return
	}
	w.sum = crc32.Checksum(w.data, castagnoli)
}

// lend reads a part of what a file refers to.
func (o *sendingSnapshot) lend(w *SnapshotWork) {
	w.total = w.request.Total
	if w.gone = o.annex == nil || w.offset >= w.total; !w.gone {
		w.data, w.err = o.annex.Read(w.request.Request, int(min(uint64(w.length), w.total-w.offset)))
		w.gone, w.sum = w.err != nil, crc32.Checksum(w.data, castagnoli)
	}
}

func (k *Keeper) release(w *SnapshotWork) {
	k.sending = slices.DeleteFunc(k.sending, func(o *sendingSnapshot) bool {
		if o.group != w.Group || o.file.index != w.file.index {
			return false
		}
		o.close()
		return true
	})
}

// open begins or resumes receiving a file, instead of any other file of the group.
func (k *Keeper) open(w *SnapshotWork) {
	k.closeReceiver(w, (*wal.SnapshotReceiver).Close)
	r, err := k.log.ReceiveSnapshot(w.Group, w.file.index, w.file.term)
	if err != nil {
		w.err = err
		return
	}
	k.receiving = append(k.receiving, receivingSnapshot{group: w.Group, file: w.file, r: r})
	w.offset, w.complete = r.Offset(), r.Complete()
}

// receiver returns the receiver of the file of w. It sets the error of w if there is none.
func (k *Keeper) receiver(w *SnapshotWork) *receivingSnapshot {
	for i, a := range k.receiving {
		if a.group == w.Group && a.file == w.file {
			return &k.receiving[i]
		}
	}
	w.err = errNotBegun
	return nil
}

func (k *Keeper) write(w *SnapshotWork) {
	a := k.receiver(w)
	switch {
	case a == nil:
	case crc32.Checksum(w.data, castagnoli) != w.sum:
		w.err = errChunkSum
	case a.annex != nil:
		w.err = a.annex.Write(w.data)
	default:
		w.err = a.r.Write(w.offset, w.data)
	}
	if w.err != nil {
		k.closeReceiver(w, (*wal.SnapshotReceiver).Close)
	}
	w.data = nil
}

func (k *Keeper) finish(w *SnapshotWork) {
	switch a := k.receiver(w); {
	case a == nil:
	case !a.r.Complete():
		w.err = errIncomplete
		k.closeReceiver(w, (*wal.SnapshotReceiver).Discard)
	case k.lacks(a, w):
	case errors.As(w.err, new(Overflow)):
		k.closeReceiver(w, (*wal.SnapshotReceiver).Discard)
	default:
		if w.err == nil && a.annex != nil {
			w.err = a.annex.Finish()
		}
		if w.err == nil {
			w.base, w.err = a.r.Finish()
		}
		k.closeReceiver(w, (*wal.SnapshotReceiver).Close)
	}
}

// lacks reports whether the Annex lacks data for a complete file, of which no Borrower has all.
func (k *Keeper) lacks(a *receivingSnapshot, w *SnapshotWork) bool {
	if k.Annex == nil || a.annex != nil && !a.annex.Partial() {
		return false
	}
	if a.annex != nil {
		if w.err = a.annex.Finish(); w.err != nil {
			return false
		}
	}
	own := Outgoing{View: k.View, Commands: func() []raft.Entry {
		older, _ := k.load(w) // what cannot be read is no copy
		return commandsIn(append(older, w.log...))
	}}
	if a.annex, w.err = lacking(k.Annex, a.r, own); w.err != nil || a.annex == nil || a.annex.Size() == 0 {
		return false
	}
	w.annex = a.annex
	return true
}

// closeReceiver ends the receiver of the group of w, if there is one.
func (k *Keeper) closeReceiver(w *SnapshotWork, end func(*wal.SnapshotReceiver)) {
	k.receiving = slices.DeleteFunc(k.receiving, func(a receivingSnapshot) bool {
		if a.group != w.Group {
			return false
		}
		end(a.r)
		return true
	})
}

// SnapshotWork is an operation on a snapshot file. Effects pass it to the Keeper, and
// Loop.Kept takes it back with its result. The operations of a group must keep their order
// in both directions.
type SnapshotWork struct {
	Group raft.GroupID
	kind  workKind
	file  snapshotFile
	try   uint64 // when receiving: fetching.try when the operation began

	peer    raft.NodeID         // workRead: the peer that gets the chunk
	offset  uint64              // workRead, workWrite
	length  int                 // workRead
	request *raft.SnapshotAnnex // workRead: nil for the file itself
	data    []byte              // workWrite; the result of workRead
	sum     uint32              // the CRC-32C of data
	log     []raft.Entry        // workFinish: the entries in memory that the file will replace; the result of workLoad

	first, last raft.Index // workLoad, workFinish: the entries that are only on disk

	// Results; workRead also sets data and sum, and workOpen offset.
	total    uint64    // workRead: the size of the file
	gone     bool      // workRead: there is no such file
	complete bool      // workOpen: the whole file was received before
	base     raft.Base // workFinish
	annex    Borrower  // workFinish: what must be fetched before another workFinish, or nil
	err      error     // why the operation failed
}

// workKind is the operation of a SnapshotWork.
type workKind uint8

const (
	workPin     workKind = 1  // open a file for reading, and keep it when it is replaced
	workRead    workKind = 2  // read a chunk
	workRelease workKind = 3  // close the file
	workOpen    workKind = 4  // begin to receive a file, or resume it
	workWrite   workKind = 5  // write a chunk
	workFinish  workKind = 6  // verify the whole file and make it durable
	workPause   workKind = 7  // stop receiving, and keep what was received
	workDrop    workKind = 8  // stop receiving, and delete what was received
	workEndLoan workKind = 9  // release the Lender of a file that stays open
	workLoad    workKind = 10 // read entries of the log
)

// snapshotFile identifies a snapshot of a group.
type snapshotFile struct {
	index raft.Index
	term  raft.Term // the term of the entry at index
}

// Err returns why the operation failed, or nil.
func (w *SnapshotWork) Err() error { return w.err }

// Bytes returns how many bytes the operation reads or writes.
func (w *SnapshotWork) Bytes() int { return w.length + len(w.data) }
