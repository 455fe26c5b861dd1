package watch

import (
	"context"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"veche/internal/state/store"
)

// A stream is a stream of a client with its watchers. One goroutine receives its
// requests, another one sends what is in the queue.
type stream struct {
	hub    *Hub
	client Client        // nil for a watch of this server itself
	limits Limits        // of the client
	actor  store.Actor   // of the client
	wake   chan struct{} // has a value after a push
	taken  chan struct{} // has a value after a take

	unfinished bool // the last response was a fragment; only for the goroutine that sends

	mu    sync.Mutex // guards: queue, held; locked after the hub's
	queue []item
	held  int64 // bytes of events in the queue

	// Guarded by the hub's mu.
	watchers map[int64]*watcher
	nextID   int64 // the first that may be free
	asked    bool  // a request for progress waits for watchers that are behind
	ended    bool
}

func (h *Hub) newStream(client Client) *stream {
	st := &stream{
		hub: h, client: client, wake: make(chan struct{}, 1), taken: make(chan struct{}, 1), watchers: map[int64]*watcher{},
	}
	if client != nil {
		st.limits = client.Limits()
	}
	return st
}

// A item is a response that waits to be sent, or a watcher that waits for its turn
// to read from the store. One of control, read, change, events and end is set.
type item struct {
	control *Notice
	read    *watcher
	change  *store.Change // for a watch of this server itself
	events  [][]byte      // for the watcher, with the header
	watcher *watcher
	header  []byte
	size    int64
	end     bool // of the stream
}

// push adds an item to the queue.
func (st *stream) push(it item) {
	st.mu.Lock()
	st.queue = append(st.queue, it)
	st.mu.Unlock()
	signal(st.wake)
}

// signal gives a channel a value, unless it has one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// pushIfRoom adds an item to the queue, and returns false if there is no room for its size.
func (st *stream) pushIfRoom(it item) bool {
	size := it.size
	st.mu.Lock()
	if st.held+size > QueueMax || st.hub.held.Load()+size > st.hub.cfg.EventBytes {
		st.mu.Unlock()
		return false
	}
	st.held += size
	st.hub.held.Add(size)
	st.queue = append(st.queue, it)
	st.mu.Unlock()
	signal(st.wake)
	return true
}

// take removes all items from the queue.
func (st *stream) take() []item {
	st.mu.Lock()
	defer st.mu.Unlock()
	items := st.queue
	st.queue = nil
	signal(st.taken)
	return items
}

// full reports whether the queue has no room for the answers to further requests.
func (st *stream) full() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return len(st.queue) >= answersMax
}

// release is called when the events of an item were sent.
func (st *stream) release(size int64) {
	st.mu.Lock()
	st.held -= size
	st.mu.Unlock()
	st.hub.held.Add(-size)
}

// send sends the queue until the stream ends, and returns why it did.
func (st *stream) send(ctx context.Context) error {
	interval := st.hub.cfg.Progress
	progress := time.NewTicker(interval + rand.N(interval/10+1)) // not all streams at once
	defer progress.Stop()
	auth, lasts := st.hub.cfg.Permissions.FollowAuth()
	for st.recheck(auth); ; {
		select {
		case <-lasts.Done():
			auth, lasts = st.hub.cfg.Permissions.FollowAuth()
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

func (st *stream) sendItems(ctx context.Context, items []item) error {
	for i := range items {
		err := st.sendItem(ctx, &items[i])
		st.release(items[i].size)
		items[i] = item{} // the next one may wait for long
		if err != nil {
			for _, it := range items[i+1:] {
				st.release(it.size)
			}
			return err
		}
	}
	return nil
}

func (st *stream) sendItem(ctx context.Context, it *item) error {
	switch {
	case it.control != nil:
		return st.client.SendNotice(it.control)
	case it.read != nil:
		return st.catchUp(ctx, it.read)
	case it.end:
		return io.EOF
	}
	return st.sendEvents(it.watcher, Events{Header: it.header, Parts: it.events, Count: len(it.events)})
}

// sendEvents sends events to a watcher, unless it has lost its right.
func (st *stream) sendEvents(w *watcher, e Events) error {
	if ok, err := st.mayReceive(w); !ok || e.Count == 0 {
		return err
	}
	st.hub.events.Add(uint64(e.Count))
	e.ID, st.unfinished = w.id, e.More
	return st.client.SendEvents(e)
}

// sendCanceled sends the notice that ends a dropped watcher. If the client has canceled that watcher already,
// the notice is needed only to end its fragments.
//
// The notice is not queued. Progress in the queue would cover the events that are left out, and etcd's client
// ignores the events of other watchers between two fragments.
func (st *stream) sendCanceled(found bool, n *Notice) error {
	if !found && !st.unfinished {
		return nil
	}
	n.Canceled, st.unfinished = true, false
	return st.client.SendNotice(n)
}
