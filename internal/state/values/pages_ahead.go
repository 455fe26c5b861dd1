package values

import "sync"

// A watch or a list reads old values in about the order of the file, and a snapshot reads them all over it. So a block
// is read as a whole only when a second value is wanted from it soon after the first.
const (
	aheadBlocks     = 8
	aheadBlockBytes = 16 << 10
)

// readAhead has the blocks from which values were read last.
type readAhead struct {
	mu     sync.Mutex // guards: the rest
	blocks [aheadBlocks]aheadBlock
	next   int // the one to be replaced
}

type aheadBlock struct {
	page  uint64
	start int    // in the page
	data  []byte // nil after the first value; never changed
	used  bool
}

// find returns some bytes of a page in a file, or nil if the caller is to read them. They may be damaged.
func (r *readAhead) find(p *page, at *pagePlace, offset, size int) []byte {
	start := offset / aheadBlockBytes * aheadBlockBytes
	if offset+size > start+aheadBlockBytes {
		return nil
	}
	slot, data := r.note(p.number, start)
	if slot == nil {
		return nil
	}
	if data == nil {
		data = make([]byte, min(aheadBlockBytes, int(p.size)-start))
		if n, _ := at.file.ReadAt(data, at.offset+int64(start)); n < len(data) {
			return nil
		}
		r.mu.Lock()
		*slot = aheadBlock{p.number, start, data, true}
		r.mu.Unlock()
	}
	return append(make([]byte, 0, size), data[offset-start:][:size]...)
}

// note returns the slot of a block and its data. If it has none yet, note gives it one and returns nil.
func (r *readAhead) note(page uint64, start int) (*aheadBlock, []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.blocks {
		if b := &r.blocks[i]; b.used && b.page == page && b.start == start {
			return b, b.data
		}
	}
	r.blocks[r.next], r.next = aheadBlock{page: page, start: start, used: true}, (r.next+1)%aheadBlocks
	return nil, nil
}
