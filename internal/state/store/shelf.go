package store

import (
	"bytes"
	"cmp"
	"runtime"
	"slices"
	"sort"
)

// The values of packed versions are on a shelf, whose full pages a Pager may take out of memory. As with large
// values, a read then returns a stub and touches no disk, and the caller can Load it while commands are applied.
// Such a stub keeps its page, so it needs no hold, and outlasts any compaction.

// A Pager keeps the pages of a store and its clones. They need not outlast the process, since a restart rebuilds
// them from the snapshot and the log. A store has one if its Values implement it. Its methods may run in parallel.
type Pager interface {
	// PageBytes returns the size of a full page, or 0 if the pages stay with the store.
	PageBytes() int
	// PageOut takes some bytes, which do not change any more. It does not wait for a disk.
	PageOut(data []byte) Page
	// ReadPage returns the value at a place in a Page that is still reachable, or an error unless it has an XXH64.
	ReadPage(number uint64, offset, size int, hash uint64) ([]byte, error)
	// PeekPage reads a part of such a Page in one go, and neither checks it nor reports an error.
	PeekPage(number uint64, offset int, into []byte)
}

// A Page is freed once it is garbage.
type Page interface {
	// Number names it for ReadPage.
	Number() uint64
	// InMemory returns its bytes, or nil if they are only on disk.
	InMemory() []byte
}

// keptPage is a Page of a store without a Pager.
type keptPage []byte

func (keptPage) Number() uint64     { return 0 }
func (p keptPage) InMemory() []byte { return p }

// Watches read old values in order of time, and snapshots in order of keys. So the shelf has tiles, which suit both:
//
//	            lane 0   lane 1   …   keys →
//	page 0    │ a a b  │ c d c  │ …
//	page 1    │ b a    │ d c d  │ …
//	time ↓
//
// A page has versions that have ended at about the same time, and a lane those of neighbouring keys. Only speed
// depends on that. A value's place is pageLanes times its offset, plus its lane. That offset counts from the start of
// its page as if no other lane preceded it, since those still grow when it is added.

// A shelf has the values of packed versions. Its pages and lanes only grow at their ends, so that a copy shares them.
type shelf struct {
	pager Pager // may be nil
	pages []shelfPage
	start int64 // the offset after the pages

	// The tail is the next page.
	tail      [][]byte // its lanes, or nil
	tailBytes int
	until     Revision // the latest of its versions
}

type shelfPage struct {
	Page
	start int64
	until Revision // the latest of its versions
	size  int
	lanes *[pageLanes]uint32 // where each begins, or nil if there is only one
}

// A keyShare is about which part of a tree's records is before a node, and which below it.
type keyShare struct{ before, below float32 }

// of returns the share of one of the node's children.
func (s keyShare) of(i, children int) keyShare {
	each := s.below / float32(children)
	return keyShare{s.before + float32(i)*each, each}
}

func (s keyShare) lane() int { return min(int(s.before*pageLanes), pageLanes-1) }

// A pagedStub is the memory behind a Value of formPaged.
type pagedStub struct {
	stubRoom
	page Page // a slice of the room keeps it reachable
}

// readPaged returns the value of a version that is Paged.
func (kv *KeyValue) readPaged(from Pager) ([]byte, error) {
	value, err := from.ReadPage(kv.stubPlace(), kv.pageOffset(), kv.ValueSize(), kv.valueHash())
	runtime.KeepAlive(kv.value)
	return value, err
}

// OrderOnDisk orders versions like their values on disk.
func OrderOnDisk(a, b *KeyValue) int {
	switch fa, fb := a.form(), b.form(); {
	case fa != fb:
		return int(fa - fb)
	case fa == formPaged:
		return cmp.Or(cmp.Compare(a.stubPlace(), b.stubPlace()), a.pageOffset()-b.pageOffset())
	case a.ModRevision != b.ModRevision:
		return cmp.Compare(a.ModRevision, b.ModRevision)
	}
	return bytes.Compare(a.Key, b.Key)
}

// Pages reports whether a read of the past may return values that are Paged.
func (s *Store) Pages() bool { return s.past.shelf.pager != nil && len(s.past.shelf.pages) > 0 }

func (h *shelf) clone() shelf {
	c := *h
	c.pages, c.tail = slices.Clip(c.pages), slices.Clone(c.tail)
	for i, lane := range c.tail {
		c.tail[i] = slices.Clip(lane)
	}
	return c
}

func (h *shelf) pageBytes() int {
	if h.pager != nil {
		return h.pager.PageBytes()
	}
	return pageBytes
}

// add adds the value of a version that has ended at a revision, and returns its place.
func (h *shelf) add(value []byte, until Revision, lane int) int64 {
	full := h.pageBytes()
	alone := len(value) > full/4 // it is not copied
	if h.tailBytes > 0 && (alone || h.tailBytes+len(value) > full) {
		h.closeTail()
	}
	if alone {
		return h.addAlone(value, until)
	}
	if h.tail == nil {
		h.tail = make([][]byte, pageLanes)
	}
	if h.tail[lane] == nil && len(h.pages) > 0 { // a small store stays small
		h.tail[lane] = make([]byte, 0, full/pageLanes*5/4)
	}
	place := (h.start+int64(len(h.tail[lane])))*pageLanes + int64(lane)
	h.tail[lane], h.tailBytes, h.until = append(h.tail[lane], value...), h.tailBytes+len(value), max(h.until, until)
	return place
}

// addAlone gives a value a page of its own, and returns its place. The tail must be empty.
func (h *shelf) addAlone(value []byte, until Revision) int64 {
	start := h.reserve(len(value))
	h.addPage(value, shelfPage{start: start, until: until})
	return start * pageLanes
}

func (h *shelf) closeTail() {
	p, at := shelfPage{start: h.reserve(h.tailBytes), until: h.until, lanes: new([pageLanes]uint32)}, 0
	for i, lane := range h.tail {
		p.lanes[i], at = uint32(at), at+len(lane)
	}
	h.addPage(bytes.Join(h.tail, nil), p)
	h.tail, h.tailBytes, h.until = nil, 0, 0
}

// reserve returns the start of a new page.
func (h *shelf) reserve(size int) int64 {
	h.start += int64(size)
	return h.start - int64(size)
}

func (h *shelf) addPage(data []byte, p shelfPage) {
	if p.Page, p.size = keptPage(data), len(data); h.pager != nil {
		p.Page = h.pager.PageOut(data)
	}
	h.pages = append(h.pages, p)
}

// find returns the page of a shelved value and its offset there, or -1 and its offset in a lane of the tail.
func (h *shelf) find(kv *KeyValue) (page, offset int) {
	at, lane := int64(kv.stubPlace()/pageLanes), kv.stubPlace()%pageLanes
	if at >= h.start {
		return -1, int(at - h.start)
	}
	page = sort.Search(len(h.pages), func(i int) bool { return h.pages[i].start > at }) - 1
	if p := &h.pages[page]; p.lanes != nil {
		offset = int(p.lanes[lane])
	}
	return page, offset + int(at-h.pages[page].start)
}

// resolve gives a shelved version its value if that is in memory, and otherwise makes it Paged. kv must be the
// caller's own.
func (h *shelf) resolve(kv *KeyValue) {
	if !packing || kv.form() != formShelved {
		return
	}
	page, offset := h.find(kv)
	size := kv.ValueSize()
	if page < 0 {
		kv.value = h.tail[kv.stubPlace()%pageLanes][offset:][:size:size]
		return
	}
	p := &h.pages[page]
	if data := p.InMemory(); data != nil {
		kv.value = data[offset:][:size:size]
		return
	}
	stub := &pagedStub{page: p.Page}
	kv.value = stub.paged(size, kv.valueHash(), p.Number(), offset)
}

// drop drops the pages whose versions have all ended up to a revision.
func (h *shelf) drop(upTo Revision) {
	if h.until <= upTo {
		h.start, h.tail, h.tailBytes = h.start+int64(h.tailBytes), nil, 0
	}
	h.pages = slices.DeleteFunc(slices.Clone(h.pages), func(p shelfPage) bool { return p.until <= upTo })
}
