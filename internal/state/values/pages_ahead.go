package values

import (
	"bytes"
	"sync"
)

// A watch or a list reads many values from a few neighbouring pages, and other reads take one from anywhere. So a block
// is read as a whole only when a second value is wanted from it soon after the first.
const (
	aheadBlockBytes = 16 << 10
	// The blocks may have aheadFactor times the bytes of the pages that stay in memory.
	aheadFactor    = 4
	aheadBlocksMin = 8
)

// readAhead has the blocks from which values were read last. What it returns may be damaged.
type readAhead struct {
	most int

	mu     sync.Mutex         // guards: the rest, and the bytes of the blocks
	blocks map[blockID][]byte // nil after the first value
	order  []blockID          // of their coming, as a ring
	next   int                // the one to be replaced
	spare  []byte             // the memory of the latest that was
}

type blockID struct {
	page  uint64
	start int
}

// blockOf returns the block in which some bytes of a page begin, and whether they end there too.
func blockOf(page uint64, offset, size int) (_ blockID, within bool) {
	start := offset / aheadBlockBytes * aheadBlockBytes
	return blockID{page, start}, offset+size <= start+aheadBlockBytes
}

// cached returns some bytes of a page if their block was read, or nil.
func (r *readAhead) cached(page uint64, offset, size int) []byte {
	id, within := blockOf(page, offset, size)
	r.mu.Lock()
	defer r.mu.Unlock()
	if data := r.blocks[id]; within && data != nil {
		return append(make([]byte, 0, size), data[offset-id.start:][:size]...)
	}
	return nil
}

// missed returns some bytes of a page in a file if their block is worth reading, or nil.
func (r *readAhead) missed(p *page, at *pagePlace, offset, size int) []byte {
	id, within := blockOf(p.number, offset, size)
	if !within {
		return nil
	}
	data := r.note(id)
	if data == nil {
		return nil
	}
	data = data[:min(aheadBlockBytes, int(p.size)-id.start)]
	if n, _ := at.file.ReadAt(data, at.offset+int64(id.start)); n < len(data) {
		return nil
	}
	value := bytes.Clone(data[offset-id.start:][:size])
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, still := r.blocks[id]; still {
		r.blocks[id] = data
	}
	return value
}

// note records that a block is wanted. If it was before, note returns memory for it.
func (r *readAhead) note(id blockID) (room []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.blocks[id]; known {
		if room, r.spare = r.spare, nil; room == nil {
			room = make([]byte, aheadBlockBytes)
		}
		return room
	}
	if r.blocks == nil {
		r.blocks, r.order = map[blockID][]byte{}, make([]blockID, r.most)
	}
	if oldest := r.order[r.next]; len(r.blocks) == r.most {
		if data := r.blocks[oldest]; data != nil {
			r.spare = data
		}
		delete(r.blocks, oldest)
	}
	r.blocks[id], r.order[r.next], r.next = nil, id, (r.next+1)%r.most
	return nil
}
