package watch

import (
	"context"
	"errors"
	"math"

	"veche/host"
	"veche/internal/state/store"
)

// A watcher that is behind reads the store in pieces. It first measures a piece, then waits for that much
// memory, and only then reads the piece. So it keeps no clone, version or hold while it waits for memory or for
// its client. If a compaction overtakes it, it is canceled.

// A place is where a watcher reads on.
type place struct {
	revision store.Revision
	sent     int // events of that revision, in fragments
}

// A piece describes the events of one response.
type piece struct {
	last   store.Revision // the newest revision that it covers
	events int
	size   int64 // of the encoded events
	memory int64 // that they take until they are sent
	shared int64 // the part of size that is values which are not copied
	stored int64 // the part of shared that the store has in memory

	more      bool           // the last revision continues in the next piece
	tooLarge  bool           // the last revision does not fit, and the watcher accepts no fragments
	compacted store.Revision // of the store, if the piece begins before that
}

// catchUp sends the next piece to a watcher that is behind, or all fragments of the next revision. Then it
// is the turn of others.
func (st *stream) catchUp(ctx context.Context, w *watcher) error {
	h := st.hub
	h.mu.Lock()
	from, gone := place{revision: w.next}, w.gone
	h.mu.Unlock()
	if gone {
		return nil
	}
	for {
		p, err := st.sendPiece(ctx, w, from)
		switch {
		case errors.Is(err, store.ErrLost): // no member could send it
			found, _ := h.drop(w)
			return st.sendCanceled(found, &Notice{ID: w.id, Compacted: p.last + 1, Refusal: err})
		case err != nil || w.denied:
			return err
		case p.compacted > 0:
			found, _ := h.drop(w)
			return st.sendCanceled(found, &Notice{ID: w.id, Compacted: p.compacted}) // without a revision, as in etcd
		case p.tooLarge:
			// Clients know what to do after a compaction: they read the keys again, and watch from there.
			found, _ := h.drop(w)
			return st.sendCanceled(found, &Notice{ID: w.id, Compacted: p.last + 1, Refusal: ErrTooLarge})
		case st.unfinished && p.events == 0:
			return host.ErrStopped // the store is lost
		case !p.more:
			h.caughtUp(w, p.last+1)
			return nil
		}
		from = place{p.last, from.sent + p.events}
	}
}

// sendPiece sends the piece that begins at a place, if it has events and can be sent.
func (st *stream) sendPiece(ctx context.Context, w *watcher, from place) (piece, error) {
	defer st.client.Release()
	for room := (piece{last: math.MaxInt64}); ; {
		p, parts, err := st.readPiece(w, from, room)
		switch {
		case err != nil || p.events == 0 || p.tooLarge:
			return p, err
		case parts != nil:
			header := st.hub.cfg.Encoder.EncodeHeader(p.last)
			return p, st.sendEvents(w, Events{Header: header, Parts: parts, Count: p.events, More: p.more, Reserved: p.memory})
		}
		if err := st.client.Reserve(ctx, p.memory); err != nil {
			return p, err
		}
		room = p
	}
}

// readPiece returns the piece that begins at a place and ends no later than room. If the piece needs no more
// memory than room, or than is free at once, it also returns the encoded events.
func (st *stream) readPiece(w *watcher, from place, room piece) (p piece, parts [][]byte, err error) {
	h := st.hub
	defer h.cfg.Disk.Hold().Release()
	found := make([]change, 0, room.events)
	reach := func(s *store.Store) int64 { return s.Reach(&store.Range{Key: w.key, End: w.end, Revision: 1}) }
	h.cfg.Store.View(reach, func(s *store.Store) {
		p = st.measure(s, w, from, room.last, func(c change) {
			if len(found) < max(room.events, batchMax) {
				found = append(found, c)
			}
		})
	})
	if p.events == 0 || p.tooLarge || p.events > len(found) || p.memory > room.memory && !st.reserveNow(p.memory) {
		return p, nil, nil
	}
	share := func(b, value []byte) []byte {
		if len(value) < shareBytes {
			return append(b, value...)
		}
		parts = append(parts, b, value)
		return b[len(b):]
	}
	b := make([]byte, 0, p.size-p.shared)
	for _, c := range found[:p.events] {
		if err := h.load(&c); err != nil {
			return p, nil, err
		}
		b = h.cfg.Encoder.AppendEvent(b, c.Change, c.prev, share)
	}
	return p, append(parts, b), nil
}

// reserveNow reserves memory if that takes no wait. A piece then need not be read twice.
func (st *stream) reserveNow(bytes int64) bool {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return st.client.Reserve(ctx, bytes) == nil
}

// measure returns the piece that begins at a place, and ends no later than a revision. It yields the changes
// of the piece, and perhaps some after it. A piece has whole revisions or one fragment.
func (st *stream) measure(s *store.Store, w *watcher, from place, upTo store.Revision, yield func(change)) (p piece) {
	var before piece // without the revision that is being read
	seen, last := 0, min(s.Revision(), upTo)
	err := s.ChangesIn(w.key, w.end, from.revision, func(c store.Change) bool {
		if c.Revision != p.last {
			if c.Revision > last || seen >= scanMax || p.memory >= pieceBytes {
				last = min(last, c.Revision-1)
				return false
			}
			before, p.last = p, c.Revision
		}
		if seen++; !w.wants(&c) {
			return true
		}
		if from.sent--; from.sent >= 0 {
			return true
		}
		found := changeIn(s, c, w.prev)
		switch larger := st.add(p, &found); {
		case p.events == 0 || st.fits(w, larger):
			p = larger
			yield(found)
			return true
		case before.events > 0:
			p, last = before, c.Revision-1
		default:
			p.more, p.tooLarge, last = w.fragment, !w.fragment, c.Revision
		}
		return false
	})
	if p.last = last; err != nil {
		p.compacted = s.CompactRevision()
	}
	return p
}

// add returns a piece with one more event.
func (st *stream) add(p piece, c *change) piece {
	size := int64(st.hub.cfg.Encoder.EventSize(c.Change, c.prev))
	p.events++
	p.size += size
	p.memory += size + eventBytes + st.limits.EventBytes
	for kv := range c.versions {
		if n := int64(kv.ValueSize()); n >= shareBytes {
			if p.shared += n; !kv.OnDisk() {
				p.stored += n
			}
		}
	}
	return p
}

// fits reports whether a piece can be sent as one response.
func (st *stream) fits(w *watcher, p piece) bool {
	if st.limits.Shares {
		p.memory -= p.stored
	}
	if w.fragment && p.size+int64(p.events)*st.limits.EventBytes > st.limits.Fragment {
		return false
	}
	return p.memory <= st.client.Limits().Memory && p.size <= responseMax
}
