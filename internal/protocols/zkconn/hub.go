package zkconn

import (
	"iter"
	"strings"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A Client is a connection that holds a session.
type Client struct {
	znode.Owner
	Outlet
	Who []zkwire.Identity // changed only by Hub.Identify

	watches map[string]kinds // by path
	spent   bool             // a one-time watch has fired since the latest tell
	batch   *Batch           // nil unless a command is under way, or is being answered
}

// An Outlet is how the rules reach a connection. Its methods must not block, nor call the Hub.
type Outlet interface {
	// Notify queues an event. once is set if that ends a one-time watch.
	Notify(change *znode.Change, once bool)
	// Detach closes the connection, which no longer holds its session, or has missed events.
	Detach()
	// Charge holds memory for watches, and reports whether there is enough. A negative size frees it.
	Charge(bytes int64) bool
}

// kinds is a set of kinds of watches. The first two report only one event.
type kinds uint8

const (
	onData kinds = 1 << iota
	onChildren
	persistent
	recursive
)

// watchBytes is the memory of a watched path in both maps, besides the path.
const watchBytes = 320

// removeAtOnce is how many watches of a client that has left are removed under the lock at a time.
const removeAtOnce = 256

// A Hub has the clients of a member, and their watches. Create one with NewHub.
type Hub struct {
	// Only the state machine uses these, from Applying until Applied.
	applying *Batch // nil if the command is of none
	before   *znode.Tree

	mu       Locker // guards: all below, and the clients' watches and batches
	clients  map[int64]*Client
	watchers map[string]map[*Client]struct{}
	count    int // of the watched paths of all clients

	coming  map[string]map[*Client]kinds // by path, the watches that the reads of batches may set
	waiting map[*Client]func(int64) bool // see Batch.Wait
}

// A Locker is a mutex. The caller supplies it, since this package is pure.
type Locker interface {
	Lock()
	Unlock()
}

// NewHub returns a hub without clients.
func NewHub(mu Locker) *Hub {
	return &Hub{
		mu: mu, clients: map[int64]*Client{}, watchers: map[string]map[*Client]struct{}{},
		coming: map[string]map[*Client]kinds{}, waiting: map[*Client]func(int64) bool{},
	}
}

// Add adds a client if it still holds its session, and reports whether it does. The tree must not change meanwhile.
func (h *Hub) Add(t *znode.Tree, c *Client) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	holds := t.Holds(c.Owner)
	if holds {
		h.clients[c.Session], c.watches = c, map[string]kinds{}
	}
	return holds
}

// Remove removes a client and its watches. Its session goes on, since it may be moving to another member.
func (h *Hub) Remove(c *Client) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.clients[c.Session] == c {
		delete(h.clients, c.Session)
	}
	for path := range c.watches {
		if h.set(c, path, 0); len(c.watches)%removeAtOnce == 0 { // the state machine may wait for mu
			h.mu.Unlock()
			h.mu.Lock() //nolint:staticcheck // it gives way
		}
	}
}

// Counts returns the numbers of clients and of their watched paths.
func (h *Hub) Counts() (clients, watches int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.clients), h.count
}

// Identify gives a client its identities.
func (h *Hub) Identify(c *Client, who []zkwire.Identity) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c.Who = who
}

// set replaces a client's watches of a path, and reports whether there was memory for that. The caller holds mu.
func (h *Hub) set(c *Client, path string, k kinds) bool {
	_, had := c.watches[path]
	switch size := int64(watchBytes + len(path)); {
	case k != 0 && !had:
		if !c.Charge(size) {
			return false
		}
		if h.watchers[path] == nil {
			h.watchers[path] = map[*Client]struct{}{}
		}
		h.watchers[path][c] = struct{}{}
		h.count++
	case k == 0 && had:
		c.Charge(-size)
		h.count--
		if delete(h.watchers[path], c); len(h.watchers[path]) == 0 {
			delete(h.watchers, path)
		}
	}
	if c.watches[path] = k; k == 0 {
		delete(c.watches, path)
	}
	return true
}

// Applied passes on what a command has done, before anybody can read the tree again.
func (h *Hub) Applied(o *znode.Outcome) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advanceBatches(o)
	for i := 0; i < len(o.Changes) && h.count+len(h.coming) > 0; i++ {
		h.announce(&o.Changes[i])
	}
	for _, id := range o.Detached {
		if c := h.clients[id]; c != nil {
			c.Detach()
		}
	}
}

// Skipped closes all connections, since a snapshot replaces the tree. Their clients then ask what they have missed.
func (h *Hub) Skipped() {
	h.applying, h.before = nil, nil
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.clients {
		c.Detach()
	}
}

// reportedBy has the kinds of watches of a path that report an event there.
var reportedBy = [...]kinds{
	zkwire.Created:         onData | persistent | recursive,
	zkwire.DataChanged:     onData | persistent | recursive,
	zkwire.Deleted:         onData | onChildren | persistent | recursive,
	zkwire.ChildrenChanged: onChildren | persistent,
}

// reporters yields the paths whose watches may report a change, each with the kinds that do.
func reporters(change *znode.Change) iter.Seq2[string, kinds] {
	return func(yield func(string, kinds) bool) {
		for path, by := change.Path, reportedBy[change.Event]; by != 0 && yield(path, by) && path != "/"; {
			path, by = path[:max(strings.LastIndexByte(path, '/'), 1)], by&recursive
		}
	}
}

// announce gives each client that watches a change one event, however many of its watches report it.
func (h *Hub) announce(change *znode.Change) {
	var told map[*Client]bool
	for path, by := range reporters(change) {
		for c, k := range h.coming[path] {
			if k&by != 0 {
				c.postpone(change)
			}
		}
		for c := range h.watchers[path] {
			if c.watches[path]&by == 0 || c.postpone(change) {
				continue
			}
			if h.fire(c, path, by); told == nil {
				told = map[*Client]bool{}
			}
			if !told[c] {
				told[c] = true
				c.tell(change)
			}
		}
	}
}

// fire reports whether a client has a watch of some kinds, and removes those that report only one event.
func (h *Hub) fire(c *Client, path string, by kinds) bool {
	has := c.watches[path]
	c.spent = c.spent || has&by&(onData|onChildren) != 0
	return has&by != 0 && h.set(c, path, has&^(by&(onData|onChildren)))
}

// tell queues an event, unless the client may not read its node.
func (c *Client) tell(change *znode.Change) {
	if change.ACL.Allows(c.Who, zkwire.PermRead) {
		c.Notify(change, c.spent)
	}
	c.spent = false
}
