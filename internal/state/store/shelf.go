package store

import (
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
	// ReadPage returns the value at a place in a Page that is still reachable, or an error unless id matches it.
	ReadPage(number uint64, offset int, id ValueID) ([]byte, error)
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

// A shelf has values one after the other, in the order in which their versions were packed. It only grows at
// the end, so that a copy shares all pages.
type shelf struct {
	pager Pager // may be nil
	pages []shelfPage
	tail  []byte   // follows the pages
	start int64    // the offset of tail
	until Revision // the latest of the versions in tail
}

type shelfPage struct {
	Page
	start int64
	until Revision // the latest of its versions
}

// A pagedStub is the memory behind a Value of formPaged.
type pagedStub struct {
	stubRoom
	page Page // a slice of the room keeps it reachable
}

// readPaged returns the value of a version that is Paged.
func (kv *KeyValue) readPaged(from Pager) ([]byte, error) {
	value, err := from.ReadPage(kv.stubPlace(), kv.pageOffset(), kv.id())
	runtime.KeepAlive(kv.Value)
	return value, err
}

// Pages reports whether a read of the past may return values that are Paged.
func (s *Store) Pages() bool { return s.past.shelf.pager != nil && len(s.past.shelf.pages) > 0 }

func (h *shelf) clone() shelf {
	c := *h
	c.pages, c.tail = slices.Clip(c.pages), slices.Clip(c.tail)
	return c
}

// add adds the value of a version that has ended at a revision, and returns its offset.
func (h *shelf) add(value []byte, until Revision) int64 {
	full := pageBytes
	if h.pager != nil {
		full = h.pager.PageBytes()
	}
	alone := len(value) > full/4 // it is not copied
	if len(h.tail) > 0 && (alone || len(h.tail)+len(value) > full) {
		if cap(h.tail)-len(h.tail) > len(h.tail)/4 {
			h.tail = slices.Clone(h.tail)
		}
		h.addPage(h.tail, h.until)
		if h.tail, h.until = nil, 0; !alone {
			h.tail = make([]byte, 0, full)
		}
	}
	at := h.start + int64(len(h.tail))
	if alone {
		h.addPage(value, until)
	} else {
		h.tail, h.until = append(h.tail, value...), max(h.until, until)
	}
	return at
}

func (h *shelf) addPage(data []byte, until Revision) {
	p := shelfPage{keptPage(data), h.start, until}
	if h.pager != nil {
		p.Page = h.pager.PageOut(data)
	}
	h.pages, h.start = append(h.pages, p), h.start+int64(len(data))
}

// resolve gives a shelved version its value if that is in memory, and otherwise makes it Paged. kv must be the
// caller's own.
func (h *shelf) resolve(kv *KeyValue) {
	if !packing || kv.form() != formShelved {
		return
	}
	at, size := int64(kv.stubPlace()), kv.ValueSize()
	if at >= h.start {
		kv.Value = h.tail[at-h.start:][:size:size]
		return
	}
	p := &h.pages[sort.Search(len(h.pages), func(i int) bool { return h.pages[i].start > at })-1]
	if data := p.InMemory(); data != nil {
		kv.Value = data[at-p.start:][:size:size]
		return
	}
	stub := &pagedStub{page: p.Page}
	kv.Value = stub.paged(size, kv.valueHash(), p.Number(), int(at-p.start))
}

// drop drops the pages whose versions have all ended up to a revision.
func (h *shelf) drop(upTo Revision) {
	if h.until <= upTo {
		h.start, h.tail = h.start+int64(len(h.tail)), nil
	}
	h.pages = slices.DeleteFunc(slices.Clone(h.pages), func(p shelfPage) bool { return p.until <= upTo })
}
