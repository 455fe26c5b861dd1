package store

import (
	"cmp"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// A shelfScan reads the values for a walk of the whole past. It holds back a batch of records, whose keys are
// neighbours. So their values lie together in each page, and one read gets them.
type shelfScan struct {
	h       *shelf
	records []record
	reads   []shelfRead
	bytes   int    // of the batch
	values  []byte // the memory for those of the batch
	part    []byte // of a page
	seen    []bool // for each page
}

type shelfRead struct {
	page, offset int32
	kv           *KeyValue
}

// scanLoading is scanWhole, but reads the Paged values that wanted chooses. These are valid only until yield returns.
// A value that it cannot read stays Paged.
func (t *tree) scanLoading(wanted, yield func(record) bool) {
	if !packing || t.shelf.pager == nil || len(t.shelf.pages) == 0 {
		t.scanWhole(yield)
		return
	}
	c := shelfScan{h: &t.shelf, seen: make([]bool, len(t.shelf.pages))}
	batch := max(scanBatchBytes, int(t.root.size/scanBatchesMax))
	more := t.visit(t.root, nil, nil, &walk{bare: true, ahead: true, yield: func(r record) bool {
		c.add(r, wanted(r))
		return c.bytes < batch || c.flush(yield)
	}})
	if more {
		c.flush(yield)
	}
}

func (c *shelfScan) add(r record, wanted bool) {
	c.records, c.bytes = append(c.records, r), c.bytes+recordOverhead
	if size := r.kv.ValueSize(); wanted && r.kv.form() == formShelved && size <= scanBatchBytes/8 {
		if page, offset := c.h.find(r.kv); page >= 0 {
			c.reads, c.bytes = append(c.reads, shelfRead{int32(page), int32(offset), r.kv}), c.bytes+size
		}
	}
}

// flush yields the batch, and returns false if yield does.
func (c *shelfScan) flush(yield func(record) bool) bool {
	c.values = slices.Grow(c.values[:0], c.bytes-len(c.records)*recordOverhead)
	slices.SortFunc(c.reads, func(a, b shelfRead) int { return int(cmp.Or(a.page-b.page, a.offset-b.offset)) })
	for rest := c.reads; len(rest) > 0; {
		n, page := 1, rest[0].page
		for n < len(rest) && rest[n].page == page && (!c.seen[page] || int(rest[n].offset)-rest[n-1].end() <= scanGapMax) {
			n++
		}
		c.read(rest[:n])
		rest = rest[n:]
	}
	for _, r := range c.records {
		if c.h.resolve(r.kv); !yield(r) {
			return false
		}
	}
	c.records, c.reads, c.bytes = c.records[:0], c.reads[:0], 0
	return true
}

func (r *shelfRead) end() int { return int(r.offset) + r.kv.ValueSize() }

// read loads some values of one page. It reads all of a page that it meets for the first time, so that the disk is
// not asked for each tile.
func (c *shelfScan) read(run []shelfRead) {
	p, from, to := &c.h.pages[run[0].page], int(run[0].offset), run[len(run)-1].end()
	if p.InMemory() != nil {
		return
	}
	if seen := &c.seen[run[0].page]; !*seen {
		from, to, *seen = 0, p.size, true
	}
	c.part = slices.Grow(c.part[:0], to-from)[:to-from]
	c.h.pager.PeekPage(p.Number(), from, c.part)
	for _, r := range run {
		if value := c.part[int(r.offset)-from : r.end()-from]; xxhash.Sum64(value) == r.kv.valueHash() {
			c.values = append(c.values, value...)
			r.kv.value = slices.Clip(c.values[len(c.values)-len(value):])
		}
	}
}
