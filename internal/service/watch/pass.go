package watch

import (
	"math"

	"veche/internal/state/store"
	"veche/internal/state/values"
)

// passing is the revision that the hub is passing on.
type passing struct {
	revision  store.Revision
	concerned []*watcher // that have events of it
	queued    int64      // the sum of their sizes
	loaded    int        // bytes from disk
}

// advance passes on all changes up to the present of this member. The caller holds mu.
func (h *Hub) advance() {
	var (
		kept  []keptStore
		hold  values.Hold
		clone *store.Store // of the present, unless the batch has all its changes
	)
	now := h.at
	h.cfg.Store.Present(func(present *store.Store, newClone func() *store.Store) {
		kept, hold, now = h.cfg.Feed.take(), h.cfg.Disk.Hold(), present.Revision()
		if h.count > 0 && (len(kept) > 0 || !h.fillBatch(present)) {
			clone = newClone()
		}
	})
	if clone == nil {
		for _, c := range h.batch {
			h.pass(c)
		}
		h.endRevision()
	} else {
		for _, k := range kept {
			h.passStore(k.Store, math.MaxInt) // the watchers cannot read it by themselves
		}
		h.passStore(clone, scanMax)
	}
	releaseAll(kept)
	hold.Release()
	clear(h.batch)
	h.at, h.batch = now, h.batch[:0]
}

// fillBatch copies the new changes of a store, and reports whether it has them all.
func (h *Hub) fillBatch(st *store.Store) bool {
	return st.Changes(h.at+1, func(c store.Change) bool {
		h.batch = append(h.batch, changeIn(st, c, h.prevs > 0))
		return len(h.batch) < batchMax
	}) == nil && len(h.batch) < batchMax
}

// passStore passes on the new changes of a clone. After most of them it begins no further revision, and the
// watchers read the rest by themselves.
func (h *Hub) passStore(st *store.Store, most int) {
	gap := store.Revision(0) // the first revision that is not passed on, if any
	err := st.Changes(h.at+1, func(c store.Change) bool {
		if most--; most < 0 && c.Revision != h.passing.revision {
			gap = c.Revision
			return false
		}
		h.pass(changeIn(st, c, h.prevs > 0))
		return h.slow < h.count
	})
	if h.endRevision(); err != nil { // a leader's snapshot has replaced the store
		gap = h.at + 1
	}
	if h.at = st.Revision(); gap == 0 {
		return
	}
	for _, w := range h.index.all() {
		if !w.behind {
			h.fallBehind(w, gap)
		}
	}
}

// pass adds a change to the events of its watchers. Those for which the revision is too large fall behind.
func (h *Hub) pass(c change) {
	p := &h.passing
	if c.Revision != p.revision {
		h.endRevision()
		p.revision = c.Revision
	}
	var plain, full [][]byte // the event is encoded once, or twice if some watchers want the previous version
	h.index.find(c.KV.Key, func(w *watcher) {
		switch {
		case w.behind || c.Revision < w.next || !w.wants(&c.Change):
			return
		case w.stream.client == nil:
			h.passHere(w, &c)
			return
		}
		event, prev := &plain, w.prev && c.prev != nil
		if prev {
			event = &full
		}
		if *event == nil {
			*event = h.encode(&c, prev)
		}
		if *event == nil || !h.addEvent(w, *event) {
			p.queued -= w.queued
			w.events, w.queued = nil, 0
			h.fallBehind(w, c.Revision)
		}
	})
}

// encode returns a list with the event of a change, or nil if the watchers must read it by themselves.
func (h *Hub) encode(c *change, prev bool) [][]byte {
	own := *c
	if !prev {
		own.prev = nil
	}
	size, onDisk := h.cfg.Encoder.EventSize(own.Change, own.prev), own.onDisk()
	if size > QueueMax || h.passing.loaded+onDisk > loadMax {
		return nil
	}
	if h.passing.loaded += onDisk; h.load(&own) != nil {
		return nil // the watchers get the error when they read
	}
	c.KV = own.KV // the other form of the event need not load it again
	return [][]byte{h.cfg.Encoder.AppendEvent(make([]byte, 0, size), own.Change, own.prev, copyValue)}
}

func copyValue(b, value []byte) []byte { return append(b, value...) }

// addEvent adds an event to those of a watcher, and reports whether they fit into its queue and into one response.
func (h *Hub) addEvent(w *watcher, event [][]byte) bool {
	p, size := &h.passing, int64(len(event[0])+eventBytes)
	if w.queued+size > QueueMax || w.fragment && w.queued+size > w.stream.limits.Fragment || p.queued+size > h.cfg.EventBytes {
		return false
	}
	if w.events == nil {
		p.concerned = append(p.concerned, w)
		w.events = event // without room for a second, so that append copies it
	} else {
		w.events = append(w.events, event[0])
	}
	w.queued += size
	p.queued += size
	return true
}

// endRevision puts the events of the revision that has been passed on into the queues.
func (h *Hub) endRevision() {
	concerned, rev := h.passing.concerned, h.passing.revision
	if h.passing = (passing{}); len(concerned) == 0 {
		return
	}
	header := h.cfg.Encoder.EncodeHeader(rev)
	for _, w := range concerned {
		if !w.behind && !w.stream.pushIfRoom(item{events: w.events, watcher: w, header: header, size: w.queued + itemBytes}) {
			h.fallBehind(w, rev)
		}
		w.events, w.queued, w.idle = nil, 0, false
	}
}
