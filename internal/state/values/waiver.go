package values

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

// A member that cannot apply an entry tells the others, and they may skip the entry on its word. So it must
// never apply that entry, even if it restarts and then finds a copy of the value. It gets past the entry only
// when the cluster skips it, or with the snapshot of a member that has applied it.
//
// The member records that as a note (notes.go), before it tells anybody:
//
//	waiverMagic · the entry's index 8 bytes · XXH64 of the value's id 8
const waiverMagic = "\x00waiver\x00"

// A waiver names the latest entry that the member has given up.
type waiver struct {
	index    raft.Index
	revision store.Revision // of the store before the entry
	sum      uint64         // of id
	id       store.ValueID  // the value that the entry lacks; nil until it is looked up
}

// waive records on disk that the member will not apply an entry, for which it lacks a value.
func (d *Disk) waive(index raft.Index, id store.ValueID) {
	d.waiver = waiver{index, d.store.Revision(), xxhash.Sum64(id), id}
	note := binary.BigEndian.AppendUint64([]byte(waiverMagic), uint64(index))
	if book, ok := d.engine.(Notebook); ok {
		d.Note(d.waiver.revision, binary.BigEndian.AppendUint64(note, d.waiver.sum))
		book.SyncNotes()
	}
}

// lastWaiver returns the newest waiver in the notes of an engine, or the zero value.
func lastWaiver(engine Engine) (w waiver) {
	book, ok := engine.(Notebook)
	if !ok {
		return w
	}
	for record := range slices.Chunk(book.ReadNotes(), recordBytes) {
		if len(record) == recordBytes && string(record[8:16]) == waiverMagic && intactRecord(record) {
			field := func(at int) uint64 { return binary.BigEndian.Uint64(record[at:]) }
			w = waiver{index: raft.Index(field(16)), revision: store.Revision(field(0)), sum: field(24)}
		}
	}
	return w
}

// Waived returns what a state machine returns instead of applying the entry at an index, if the member has
// given that entry up. Otherwise it returns nil. d may be nil.
func (d *Disk) Waived(index raft.Index) *replica.Blockage {
	if d == nil || index != d.waiver.index || d.store.Revision() != d.waiver.revision {
		return nil
	}
	w := &d.waiver
	find := func(id store.ValueID, _ []byte) bool {
		if xxhash.Sum64(id) == w.sum {
			w.id = bytes.Clone(id)
		}
		return w.id == nil
	}
	for c := new(store.ValueCursor); w.id == nil && d.store.NextValues(c, wantsMax, find); {
	}
	if w.id == nil { // the note is about another history
		return nil
	}
	return d.block(index, w.id, true)
}
