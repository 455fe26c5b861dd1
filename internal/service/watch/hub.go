package watch

import (
	"sync/atomic"

	"veche/internal/state/store"
	"veche/internal/sys/longlock"
)

// A Hub passes the changes of the store to the watchers of all streams. It never
// waits for a client: what does not fit into the queue of a stream, its watcher reads
// from the store later.
type Hub struct {
	cfg  Config
	held atomic.Int64 // bytes of events in the queues of all streams

	streams atomic.Int64
	events  atomic.Uint64 // sent to clients

	mu    longlock.Mutex // guards all below, and the watchers; locked before the machine
	index index
	count int // of watchers
	slow  int // of those that are behind
	prevs int // of those that want previous versions
	at    store.Revision
	// Every change up to the revision at is in the queue of each watcher that it
	// concerns, or that watcher is behind.

	batch   []change // reused by advance
	passing passing
}

// A watcher is one watch of a client.
type watcher struct {
	stream   *stream
	id       int64 // 0 until it is added, if the client names none
	key, end []byte
	noPut    bool
	noDelete bool
	prev     bool // send previous versions
	fragment bool // split large responses
	progress bool // tell the progress now and then

	denied bool // it has lost its right; only for the goroutine that sends

	// Guarded by the hub's mu.
	next   store.Revision // the first that may concern it
	behind bool           // reads from the store by itself; see stream.catchUp
	gone   bool
	idle   bool     // got no event since the last progress
	events [][]byte // of the revision that is being passed on
	queued int64    // their size
}

// size returns the memory of the watcher.
func (w *watcher) size() int64 { return watcherBytes + int64(len(w.key)+len(w.end)) }

// wants reports whether a change of a key in its range concerns the watcher.
func (w *watcher) wants(c *store.Change) bool {
	if c.Deleted() {
		return !w.noDelete
	}
	return !w.noPut
}

// NewHub returns a Hub, which needs Run.
func NewHub(cfg Config) *Hub { return &Hub{cfg: cfg, index: newIndex()} }

// Run passes changes on until the server stops.
func (h *Hub) Run() {
	for {
		select {
		case <-h.cfg.Feed.changed:
			h.mu.Lock()
			h.advance()
			h.mu.Unlock()
		case <-h.cfg.Running.Done():
			return
		}
	}
}

// fallBehind makes a watcher read from the store, from a revision on.
func (h *Hub) fallBehind(w *watcher, from store.Revision) {
	h.slow++
	w.behind, w.next = true, max(w.next, from)
	w.stream.push(item{read: w})
}

// add adds a watcher for the changes from the revision start on, or for those after the
// present if start is 0, and queues the response that it was created.
func (h *Hub) add(w *watcher, start store.Revision) {
	h.mu.Lock()
	defer h.mu.Unlock()
	st := w.stream
	if st.ended {
		return
	}
	if w.id == 0 {
		for st.watchers[st.nextID] != nil {
			st.nextID++
		}
		w.id = st.nextID
		st.nextID++
	} else if st.watchers[w.id] != nil {
		h.refuse(st, ErrID)
		return
	}
	if !h.cfg.Watchers.Reserve(w.size()) {
		h.refuse(st, ErrWatchers)
		return
	}
	h.cfg.Feed.active.Store(true) // before the state is read, so that no change is missed
	h.advance()
	h.count++
	if w.prev {
		h.prevs++
	}
	h.index.add(w)
	st.watchers[w.id] = w
	st.push(item{control: &Notice{Revision: h.at, ID: w.id, Created: true}})
	if start == 0 {
		start = h.at + 1
	}
	if w.next = start; start <= h.at {
		h.fallBehind(w, start)
	}
}

// refuse queues the response to a request for a watch that cannot be. The caller holds
// mu.
func (h *Hub) refuse(st *stream, reason error) {
	h.advance()
	st.push(item{control: &Notice{
		Revision: h.at, ID: NoID, Created: true, Canceled: true, Refusal: reason,
	}})
}

// remove removes a watcher. The caller holds mu.
func (h *Hub) remove(w *watcher) {
	if w.gone {
		return
	}
	w.gone = true
	h.index.remove(w)
	delete(w.stream.watchers, w.id)
	h.cfg.Watchers.Free(w.size())
	if w.behind {
		h.slow--
	}
	if w.prev {
		h.prevs--
	}
	if h.count--; h.count == 0 {
		h.cfg.Feed.active.Store(false)
		releaseAll(h.cfg.Feed.take())
	}
}

// cancel removes the watcher of a stream, and queues the response to that.
func (h *Hub) cancel(st *stream, id int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if w := st.watchers[id]; w != nil {
		h.advance()
		h.remove(w)
		st.push(item{control: &Notice{Revision: h.at, ID: id, Canceled: true}})
		h.tellAsked(st)
	}
}

// drop removes a watcher without a response, and reports whether it was still there. It also returns the
// hub's revision.
func (h *Hub) drop(w *watcher) (found bool, at store.Revision) {
	h.mu.Lock()
	defer h.mu.Unlock()
	found, at = !w.gone, h.at
	h.remove(w)
	h.tellAsked(w.stream)
	return found, at
}

// Stats are the numbers of a Hub.
type Stats struct {
	Watchers, Slow int // the slow ones read from the store
	Streams        int64
	Events         uint64 // sent to clients
	EventBytes     int64  // in the queues of all streams
}

// Stats returns the present numbers.
func (h *Hub) Stats() Stats {
	h.mu.Lock()
	defer h.mu.Unlock()
	return Stats{Watchers: h.count, Slow: h.slow, Streams: h.streams.Load(), Events: h.events.Load(), EventBytes: h.held.Load()}
}

// end removes all watchers of a stream.
func (h *Hub) end(st *stream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	st.ended = true
	for _, w := range st.watchers {
		h.remove(w)
	}
}

// sentAll is called when the client of a stream sends no more requests. It still listens,
// but without a watcher there is nothing to wait for.
func (h *Hub) sentAll(st *stream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(st.watchers) == 0 {
		st.push(item{end: true})
	}
}

// caughtUp ends the reading of a watcher that has got all changes before next, unless
// the hub has passed on later ones since.
func (h *Hub) caughtUp(w *watcher, next store.Revision) {
	h.mu.Lock()
	defer h.mu.Unlock()
	w.next = max(w.next, next) // it may begin in the future
	switch {
	case w.gone:
	case w.next <= h.at:
		w.stream.push(item{read: w})
	default:
		w.behind = false
		h.slow--
		h.tellAsked(w.stream)
	}
}

// tellAsked answers a request for progress that waits, if none of the watchers is behind
// now. The caller holds mu.
func (h *Hub) tellAsked(st *stream) {
	if st.asked {
		h.advance() // a watcher that has caught up may know more than the hub
		h.tellProgress(st)
	}
}

// askProgress answers a request for the progress of a stream: as soon as none of its
// watchers is behind.
func (h *Hub) askProgress(st *stream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advance()
	h.tellProgress(st)
}

// tellProgress queues the progress of a whole stream, or notes that it is wanted.
func (h *Hub) tellProgress(st *stream) {
	st.asked = false
	for _, w := range st.watchers {
		if w.behind {
			st.asked = true
			return
		}
		if w.next > h.at+1 {
			return // it begins in the future, and etcd does not answer either
		}
	}
	if len(st.watchers) > 0 {
		st.push(item{control: &Notice{Revision: h.at, ID: NoID}})
	}
}

// tellIdle queues the progress of each watcher of a stream that wants it and got no
// event since the last time.
func (h *Hub) tellIdle(st *stream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advance()
	for _, w := range st.watchers {
		if w.progress && w.idle && !w.behind && w.next <= h.at+1 {
			st.push(item{control: &Notice{Revision: h.at, ID: w.id}})
		}
		w.idle = true
	}
}
