package service

import (
	"context"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"veche/store"
)

// A watchStream is a stream of a client with its watchers. One goroutine receives its
// requests, another one sends what is in the queue.
type watchStream struct {
	hub    *watchHub
	client WatchClient   // nil for a watch of this server itself
	actor  store.Actor   // of the client
	wake   chan struct{} // has a value after a push
	taken  chan struct{} // has a value after a take

	mu    sync.Mutex // guards: queue, held; locked after the hub's
	queue []watchItem
	held  int64 // bytes of events in the queue

	// Guarded by the hub's mu.
	watchers map[int64]*watcher
	nextID   int64 // the first that may be free
	asked    bool  // a request for progress waits for watchers that are behind
	ended    bool
}

func (h *watchHub) newStream(client WatchClient) *watchStream {
	return &watchStream{
		hub: h, client: client, wake: make(chan struct{}, 1), taken: make(chan struct{}, 1), watchers: map[int64]*watcher{},
	}
}

// A watchItem is a response that waits to be sent, or a watcher that waits for its turn
// to read from the store. One of control, read, change, events and end is set.
type watchItem struct {
	control *WatchNotice
	read    *watcher
	change  *store.Change // for a watch of this server itself
	events  [][]byte      // for the watcher, with the header
	watcher *watcher
	header  []byte
	size    int64
	end     bool // of the stream
}

// push adds an item to the queue.
func (st *watchStream) push(it watchItem) {
	st.mu.Lock()
	st.queue = append(st.queue, it)
	st.mu.Unlock()
	st.signal()
}

func (st *watchStream) signal() {
	select {
	case st.wake <- struct{}{}:
	default:
	}
}

// pushEvents adds the events of one revision to the queue. It returns false if there is
// no room for them.
func (st *watchStream) pushEvents(w *watcher, header []byte, events [][]byte) bool {
	size := int64(watchItemBytes)
	for _, e := range events {
		size += int64(len(e))
	}
	return st.pushIfRoom(watchItem{events: events, watcher: w, header: header, size: size})
}

// pushIfRoom adds an item to the queue, and returns false if there is no room for its size.
func (st *watchStream) pushIfRoom(it watchItem) bool {
	size := it.size
	st.mu.Lock()
	if st.held+size > WatchQueueMax || st.hub.held.Load()+size > st.hub.s.cfg.EventBytes {
		st.mu.Unlock()
		return false
	}
	st.held += size
	st.hub.held.Add(size)
	st.queue = append(st.queue, it)
	st.mu.Unlock()
	st.signal()
	return true
}

// take removes all items from the queue.
func (st *watchStream) take() []watchItem {
	st.mu.Lock()
	defer st.mu.Unlock()
	items := st.queue
	st.queue = nil
	notify(st.taken)
	return items
}

// full reports whether the queue has no room for the answers to further requests.
func (st *watchStream) full() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return len(st.queue) >= watchAnswersMax
}

// release is called when the events of an item were sent.
func (st *watchStream) release(size int64) {
	st.mu.Lock()
	st.held -= size
	st.mu.Unlock()
	st.hub.held.Add(-size)
}

// send sends the queue until the stream ends, and returns why it did.
func (st *watchStream) send(ctx context.Context) error {
	interval := st.hub.s.cfg.WatchProgress
	progress := time.NewTicker(interval + rand.N(interval/10+1)) // not all streams at once
	defer progress.Stop()
	auth, lasts := st.hub.s.FollowAuth()
	for st.recheck(auth); ; {
		select {
		case <-lasts.Done():
			auth, lasts = st.hub.s.FollowAuth()
			st.recheck(auth)
		case <-st.wake:
			if err := st.sendItems(ctx, st.take()); err != nil {
				return err
			}
		case <-progress.C:
			st.hub.tellIdle(st)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (st *watchStream) sendItems(ctx context.Context, items []watchItem) error {
	for i := range items {
		err := st.sendItem(ctx, &items[i])
		st.release(items[i].size)
		if err != nil {
			for _, it := range items[i+1:] {
				st.release(it.size)
			}
			return err
		}
	}
	return nil
}

func (st *watchStream) sendItem(ctx context.Context, it *watchItem) error {
	switch {
	case it.control != nil:
		return st.client.SendNotice(it.control)
	case it.read != nil:
		return st.catchUp(ctx, it.read)
	case it.end:
		return io.EOF
	}
	return st.sendEvents(it.watcher, it.header, it.events, false)
}

func (st *watchStream) sendEvents(w *watcher, header []byte, events [][]byte, reserved bool) error {
	if ok, err := st.mayReceive(w); !ok || len(events) == 0 {
		return err
	}
	st.hub.events.Add(uint64(len(events)))
	return st.client.SendEvents(WatchEvents{ID: w.id, Header: header, Events: events, Fragment: w.fragment, Reserved: reserved})
}

// catchUp sends to a watcher that is behind the next changes from the store: about
// watchPiece bytes. Then it is the turn of others.
func (st *watchStream) catchUp(ctx context.Context, w *watcher) error {
	h := st.hub
	h.mu.Lock()
	next, gone := w.next, w.gone
	h.mu.Unlock()
	if gone {
		return nil
	}
	defer h.s.disk.Hold().Release()
	var found []watchChange
	var compacted, last store.Revision // last is the newest revision that was read
	reach := func(s *store.Store) int64 { return s.Reach(&store.Range{Key: w.key, End: w.end, Revision: 1}) }
	h.s.viewStore(reach, func(s *store.Store) {
		seen, size := 0, 0
		last = s.Revision()
		err := s.ChangesIn(w.key, w.end, next, func(c store.Change) bool {
			if (seen >= watchScanMax || size >= watchPiece) && c.Revision > next {
				last = c.Revision - 1
				return false
			}
			if seen++; w.wants(&c) {
				f := watchChange{Change: c}
				if w.prev {
					f.prev = s.Previous(c)
				}
				found = append(found, f)
				size += f.size()
			}
			next = c.Revision
			return true
		})
		if err != nil {
			compacted = s.CompactRevision()
		}
	})
	if compacted > 0 {
		h.compacted(w, compacted)
		return nil
	}
	if len(found) > 0 {
		if err := st.sendFound(ctx, w, last, found); err != nil {
			return err
		}
	}
	h.caughtUp(w, last+1)
	return nil
}

// size returns the length of keys and values in the event of a change. That of a delete
// has no value.
func (c *watchChange) size() int {
	n := len(c.KV.Key)
	if !c.Deleted() {
		n += c.KV.ValueSize()
	}
	if c.prev != nil {
		n += len(c.prev.Key) + c.prev.ValueSize()
	}
	return n
}

// onDisk returns the size of the values that loadChange loads.
func (c *watchChange) onDisk(prev bool) (n int) {
	if !c.Deleted() && c.KV.OnDisk() {
		n = c.KV.ValueSize()
	}
	if prev && c.prev != nil && c.prev.OnDisk() {
		n += c.prev.ValueSize()
	}
	return n
}

// loadChange loads the value of a change, and that of its previous version if prev is set.
func (s *Service) loadChange(c *watchChange, prev bool) (err error) {
	if !c.Deleted() {
		c.KV, err = s.loaded(c.KV)
	}
	if prev && err == nil {
		c.prev, err = s.loaded(c.prev)
	}
	return err
}

// sendFound sends changes from the store, when there is memory for them.
func (st *watchStream) sendFound(ctx context.Context, w *watcher, last store.Revision, found []watchChange) error {
	size := int64(0)
	for _, c := range found {
		size += int64(c.size() + watchItemBytes)
	}
	if err := st.client.Reserve(ctx, size); err != nil {
		return err
	}
	defer st.client.Release()
	s := st.hub.s
	events := make([][]byte, len(found))
	for i, c := range found {
		if err := s.loadChange(&c, true); err != nil {
			return err
		}
		events[i] = s.cfg.Protocol.EncodeEvent(c.Change, c.prev)
	}
	return st.sendEvents(w, s.cfg.Protocol.EncodeHeader(s.Header(last, 0)), events, true)
}
