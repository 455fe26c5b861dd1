package engine

import (
	"bytes"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/blob"

	"veche/internal/state/store"
)

// For each Get, Pebble makes an iterator, allocates the block of the value, and caches that in place of
// a block of ids. A batch finds all its values with one iterator, and then reads their blocks into one buffer.

// A location is the place of a value in a blob file.
type location struct {
	file *checkedBlob // nil if the place is not known
	blob.HandleSuffix
}

// GetMany implements values.Batcher. It leaves out the values whose files Pebble does not have open.
func (e *Engine) GetMany(ids []store.ValueID) [][]byte {
	found, places := make([][]byte, len(ids)), make([]location, len(ids))
	if e.use(func(db *pebble.DB) error { return e.locate(db, ids, found, places) }) != nil {
		return found
	}
	var buffer blockBuffer
	for i, at := range places {
		if at.file != nil {
			found[i] = bytes.Clone(buffer.value(at))
		}
	}
	return found
}

// locate sets the values that are in Pebble's buffers, and the places of the others. It reads no blob file, since
// the iterator keeps those buffers in memory.
func (e *Engine) locate(db *pebble.DB, ids []store.ValueID, found [][]byte, places []location) error {
	r := e.files.readers
	if !r.beginBatch() {
		return nil
	}
	defer r.add(&r.gets, -getsPerBatch)
	renumbered := e.files.lent.renumbered.Load()
	it, err := db.NewIter(nil)
	if err != nil {
		return err
	}
	for i, id := range ids {
		if !it.SeekGE(id) {
			break
		}
		switch v := it.LazyValue(); {
		case !bytes.Equal(it.Key(), id):
		case v.Fetcher == nil:
			found[i] = bytes.Clone(v.ValueOrHandle)
		default:
			if file := e.files.lent.find(uint64(v.Fetcher.BlobFileID)); file != nil {
				places[i] = location{file, blob.DecodeHandleSuffix(v.ValueOrHandle)}
			}
		}
	}
	// A file that was rewritten meanwhile lacks the dropped values, which the iterator may still have seen.
	if e.files.lent.renumbered.Load() != renumbered {
		clear(places)
	}
	return it.Close()
}

// A blockBuffer holds the block of values that was read last.
type blockBuffer struct {
	file  *checkedBlob // nil if it holds none
	id    blob.BlockID
	first int // see findBlock
	bytes []byte
}

// value returns a value that is valid until the next call, or nil if it cannot be read.
func (b *blockBuffer) value(at location) []byte {
	if (b.file != at.file || b.id != at.BlockID) && !b.read(at.file, at.BlockID) {
		return nil
	}
	h, _ := parseHead(b.bytes)
	i := b.first + int(at.ValueID)
	if i >= h.count {
		return nil
	}
	return b.bytes[h.offset(b.bytes, i):h.offset(b.bytes, i+1)]
}

// read reads a block, and reports whether it could.
func (b *blockBuffer) read(f *checkedBlob, id blob.BlockID) bool {
	f.open.RLock()
	defer f.open.RUnlock()
	if b.file = nil; f.closed {
		return false
	}
	offset, size, first := f.findBlock(int(id))
	if size == 0 {
		return false
	}
	b.bytes = slices.Grow(b.bytes[:0], size)[:size]
	if _, err := f.ReadAt(b.bytes, offset); err != nil {
		f.faults.note(f.name, offset) // Get may find the block in Pebble's cache, and report nothing
		return false
	}
	if !wellFormed(b.bytes) {
		return false
	}
	b.file, b.id, b.first = f, id, first
	return true
}
