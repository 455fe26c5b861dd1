package values

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"

	"veche/internal/state/store"
)

// The store notes how its comparisons by order have ended, for a replay that lacks the values. A note is written
// before its entry is answered, and synced in the background. Errors are ignored: without its note, an entry that
// no member can apply is skipped. A record is
//
//	the store's revision 8 bytes · the note · CRC-32 4

const (
	recordBytes = 8 + store.NoteBytes + crc32.Size
	// The notes are pruned after pruneAfter new ones, and at most notesKept remain.
	pruneAfter = 1 << 15
	notesKept  = 1 << 18
)

// A Notebook is an Engine with a file of records of equal length. Only SyncNotes may run beside another call.
type Notebook interface {
	AppendNote(record []byte)
	SyncNotes()
	ReadNotes() []byte
	ReplaceNotes(records []byte)
}

// notes is what a Disk knows about its Notebook.
type notes struct {
	mu       sync.Mutex   // held during the calls of the Notebook
	added    atomic.Int64 // since the last pruning
	unsynced atomic.Bool
}

// Note keeps a note of the store. If no value is on disk, a replay has them all from the snapshot and the log.
func (d *Disk) Note(at store.Revision, note []byte) {
	book, ok := d.engine.(Notebook)
	if !ok || !d.InUse() {
		return
	}
	record := append(binary.BigEndian.AppendUint64(make([]byte, 0, recordBytes), uint64(at)), note...)
	d.notes.mu.Lock()
	defer d.notes.mu.Unlock()
	book.AppendNote(binary.BigEndian.AppendUint32(record, crc32.ChecksumIEEE(record)))
	d.notes.added.Add(1)
	d.notes.unsynced.Store(true)
	d.damage.signal()
}

// Recall returns the note that begins with a question, or nil.
func (d *Disk) Recall(question []byte) []byte {
	book, ok := d.engine.(Notebook)
	if !ok {
		return nil
	}
	d.notes.mu.Lock()
	defer d.notes.mu.Unlock()
	for record := range slices.Chunk(book.ReadNotes(), recordBytes) {
		if intactRecord(record) && bytes.HasPrefix(record[8:], question) {
			return bytes.Clone(record[8:][:store.NoteBytes])
		}
	}
	return nil
}

func intactRecord(r []byte) bool {
	const end = recordBytes - crc32.Size
	return len(r) == recordBytes && crc32.ChecksumIEEE(r[:end]) == binary.BigEndian.Uint32(r[end:])
}

func (d *Disk) syncNotes() {
	if d.notes.unsynced.Swap(false) {
		d.engine.(Notebook).SyncNotes()
	}
}

// pruneNotes drops the notes from before the revision of the oldest snapshot.
func (d *Disk) pruneNotes(oldest store.Revision) {
	book, ok := d.engine.(Notebook)
	if !ok {
		return
	}
	d.notes.mu.Lock()
	defer d.notes.mu.Unlock()
	d.notes.added.Store(0)
	all := book.ReadNotes()
	var kept []byte
	for record := range slices.Chunk(all, recordBytes) {
		if intactRecord(record) && store.Revision(binary.BigEndian.Uint64(record)) >= oldest {
			kept = append(kept, record...)
		}
	}
	if kept = kept[max(len(kept)-notesKept*recordBytes, 0):]; len(kept) < len(all) {
		book.ReplaceNotes(kept)
	}
}
