package zkconn

import "iter"

// The iterators of this file hold the hub's lock only between two values, so their callers may wait. They copy nothing.
// What is added or removed meanwhile may or may not be yielded. Like ZooKeeper's lists, they leave out one-time watches of children.

// Clients yields the clients.
func (h *Hub) Clients(yield func(*Client) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.clients {
		if !offer(h, yield, c, true) {
			return
		}
	}
}

// WatchedBy yields the paths that a client watches.
func (h *Hub) WatchedBy(c *Client) iter.Seq[string] {
	return func(yield func(string) bool) {
		h.mu.Lock()
		defer h.mu.Unlock()
		for path, k := range c.watches {
			if !offer(h, yield, path, k != onChildren) {
				return
			}
		}
	}
}

// A Watch is a path and a session that watches it.
type Watch struct {
	Path    string
	Session int64
	First   bool // of that path
}

// Watches yields all watches, those of one path in a row.
func (h *Hub) Watches(yield func(Watch) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for path, clients := range h.watchers {
		first := true
		for c := range clients {
			listed := c.watches[path] != onChildren
			if !offer(h, yield, Watch{path, c.Session, first}, listed) {
				return
			}
			first = first && !listed
		}
	}
}

// offer releases the lock for a moment, in which it yields a value if that is listed. It reports whether more are wanted.
func offer[T any](h *Hub, yield func(T) bool, value T, listed bool) bool {
	h.mu.Unlock()
	defer h.mu.Lock()
	return !listed || yield(value)
}
