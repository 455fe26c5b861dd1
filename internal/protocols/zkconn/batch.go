package zkconn

import (
	"encoding/binary"
	"slices"

	"veche/internal/state/store"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// A Batch is requests of a client whose writes are one command. It ends with a write. Create one with Hub.Expect.
//
// The reads between the writes are not in the log, and the state machine does not answer them. It only clones the tree
// before the command. The connection then repeats the writes on that clone, and answers each read in its turn:
//
//	requests   set a   get a, watch   set a
//	log        set a                  set a                   set b, of another client
//	output     reply   reply          event a, then reply     event b
//
// So the client is behind the tree from when the command is applied until End. Meanwhile the hub notes the changes that
// its present and coming watches may report, and each is matched against the watches when the client gets that far.
type Batch struct {
	hub      *Hub
	client   *Client
	command  *znode.Command
	requests []zkwire.Request

	// The hub's lock guards these.
	outcome *znode.Outcome // nil until the command is applied
	before  *znode.Tree    // nil until then, and if there are no reads
	missed  []znode.Change
	latest  *znode.Change // the original of the last in missed
}

// changeBytes is about the memory that a change keeps in a clone and in missed, besides its path and the old contents.
const changeBytes = 512

// catchUpAtOnce is how many changes a client catches up on under the lock at a time.
const catchUpAtOnce = 256

// Expect adds the writes among requests to a command, which the caller then submits. The caller must end the batch before
// it handles another request.
func (h *Hub) Expect(c *Client, command *znode.Command, requests []zkwire.Request) *Batch {
	reads := func(q zkwire.Request) bool { return !q.Op.Writes() }
	if command.Requests = requests; slices.ContainsFunc(requests, reads) {
		command.Requests = slices.DeleteFunc(slices.Clone(requests), reads)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	c.batch = &Batch{hub: h, client: c, command: command, requests: requests}
	for i := range requests {
		if q := &requests[i]; mayWatch(q) != 0 {
			if h.coming[q.Path] == nil {
				h.coming[q.Path] = map[*Client]kinds{}
			}
			h.coming[q.Path][c] |= mayWatch(q)
		}
	}
	return c.batch
}

// mayWatch returns the kinds of watches that a request may set.
func mayWatch(q *zkwire.Request) kinds {
	if q.Op == zkwire.OpAddWatch {
		return persistent | recursive
	}
	return watchOf(q, zkwire.OK)
}

// Applying is called before any command of the store is applied, while nobody can read the tree.
func (h *Hub) Applying(t *znode.Tree, command []byte) {
	h.applying, h.before = nil, nil // the store may have refused the last one
	writer, ok := store.TreeWriter(command)
	if !ok {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if c := h.clients[writer.Session]; c != nil && c.Owner == writer && c.batch != nil {
		if h.applying = c.batch; len(c.batch.requests) > len(c.batch.command.Requests) {
			h.before = t.Clone()
		}
	}
}

// advanceBatches gives the batches the outcome of a command. The caller holds mu.
func (h *Hub) advanceBatches(o *znode.Outcome) {
	if b := h.applying; b != nil {
		b.outcome, b.before = o, h.before
		h.applying, h.before = nil, nil
	}
	if len(h.waiting) == 0 {
		return
	}
	bytes := o.Replaced
	for i := range o.Changes {
		bytes += int64(changeBytes + len(o.Changes[i].Path))
	}
	for c, charge := range h.waiting {
		if !charge(bytes) {
			c.Detach()
			delete(h.waiting, c)
		}
	}
}

// postpone notes a change if the client is behind, and reports whether it is. The caller holds the hub's lock.
func (c *Client) postpone(change *znode.Change) bool {
	b := c.batch
	behind := b != nil && b.outcome != nil
	if behind && b.latest != change {
		b.missed, b.latest = append(b.missed, *change), change
	}
	return behind
}

// Answer goes through the requests after the command has succeeded. It calls reply with the reply to each write, and read
// with each other request and the tree for Hub.Answer. Both must queue the reply before they return.
// If Answer returns false, as it does if read has, the connection must be closed.
func (b *Batch) Answer(reply func([]byte), read func(*znode.Tree, *zkwire.Request) bool) bool {
	b.hub.mu.Lock()
	o, tree := b.outcome, b.before
	b.hub.mu.Unlock()
	if o == nil {
		return false // a snapshot has brought the command
	}
	replies, due := o.Replies, *b.command
	for i, from := 0, 0; i < len(b.requests); i++ {
		if b.requests[i].Op.Writes() {
			size, zxid := 4+binary.BigEndian.Uint32(replies), int64(binary.BigEndian.Uint64(replies[8:]))
			b.hub.mu.Lock()
			b.catchUp(zxid)
			b.hub.mu.Unlock()
			reply(replies[:size:size])
			replies = replies[size:]
			continue
		}
		due.Requests, from = b.requests[from:i], i+1
		tree.Write(&due, false)
		if tree.TakeOutcome(); !read(tree, &b.requests[i]) {
			return false
		}
	}
	return true
}

// Wait must be called before Answer's read waits for the client or for memory. Until End, the hub then calls charge with
// what each command leaves to the clone alone, and closes the connection if that returns false. It is called like an Outlet.
func (b *Batch) Wait(charge func(bytes int64) bool) {
	b.hub.mu.Lock()
	defer b.hub.mu.Unlock()
	b.hub.waiting[b.client] = charge
}

// End gives the client the events of later commands, and lets it follow the tree again.
func (b *Batch) End() {
	h, c := b.hub, b.client
	h.mu.Lock()
	defer h.mu.Unlock()
	b.catchUp(1<<63 - 1)
	c.batch, b.before = nil, nil
	delete(h.waiting, c)
	for i := range b.requests {
		if q := &b.requests[i]; mayWatch(q) != 0 {
			if delete(h.coming[q.Path], c); len(h.coming[q.Path]) == 0 {
				delete(h.coming, q.Path)
			}
		}
	}
}

// catchUp announces the missed changes up to a zxid. The caller holds the hub's lock.
func (b *Batch) catchUp(zxid int64) {
	for n := 1; len(b.missed) > 0 && b.missed[0].Zxid <= zxid; n++ {
		change, fired := &b.missed[0], false
		for path, by := range reporters(change) {
			fired = b.hub.fire(b.client, path, by) || fired
		}
		if b.missed = b.missed[1:]; fired {
			b.client.tell(change)
		}
		if n%catchUpAtOnce == 0 { // the state machine may wait for the lock
			b.hub.mu.Unlock()
			b.hub.mu.Lock() //nolint:staticcheck // it gives way
		}
	}
}
