package watch

import (
	"context"
	"io"

	"veche/internal/state/store"
)

// NoID is the id in notices that belong to no watcher.
const NoID = -1

// A Client is the stream of a client that watches. One goroutine calls Receive, and
// another one the rest.
type Client interface {
	// Receive returns the next request, or io.EOF if the client sends no more.
	Receive() (Request, error)
	// Limits returns the same at each call, except that Memory follows the memory of the process.
	Limits() Limits
	// SendNotice sends a response without events.
	SendNotice(*Notice) error
	// SendEvents sends events, which must not be changed.
	SendEvents(Events) error
	// Reserve waits for memory for events from the store, and holds it until Release.
	Reserve(ctx context.Context, bytes int64) error
	Release()
}

// A Verb is what a Request asks for.
type Verb uint8

// The verbs of a Request. One without a verb is ignored.
const (
	Create   Verb = iota + 1
	Cancel        // the watcher with the ID
	Progress      // of the whole stream
)

// A Request is a request on a stream of watches.
type Request struct {
	Verb            Verb
	ID              int64 // 0 for a new watcher selects a free one
	Key, End        []byte
	Start           store.Revision // 0 for the changes after the present
	NoPut, NoDelete bool
	Prev            bool // send previous versions
	Fragment        bool // split large responses
	Progress        bool // tell the progress now and then
}

// A Notice tells that a watcher was created or canceled, that it was refused (both), or
// else the progress.
type Notice struct {
	Revision          store.Revision
	ID                int64
	Created, Canceled bool
	Refusal           error          // why it was refused or canceled; may be nil
	Compacted         store.Revision // the first that can be watched, if it was canceled for that
}

// Events are one response with events, as the Encoder has encoded them.
type Events struct {
	ID       int64
	Header   []byte
	Parts    [][]byte // make up the events, in this order
	Count    int      // of events
	More     bool     // the response is a fragment, and the next one continues its revision
	Reserved int64    // the memory that Reserve holds for them; 0 if they come from the queue
}

// Limits are the sizes of a client's responses. A response can always have one event.
type Limits struct {
	// Fragment limits the encoded events of a response to a watcher that accepts fragments.
	Fragment int64
	// Memory limits the memory of any response.
	Memory int64
	// EventBytes is what each event counts in both limits, beside its encoding.
	EventBytes int64
	// Shares is set if Parts are sent without a copy. Then large values in the store's memory do not count.
	Shares bool
}

// Serve serves a stream of requests for watches and of their events, and returns why it has
// ended: io.EOF if the client sends no more and has no watcher. A call of Receive may outlast it.
func (h *Hub) Serve(ctx context.Context, actor store.Actor, client Client) error {
	st := h.newStream(client)
	st.actor = actor
	st.hub.streams.Add(1)
	defer st.hub.streams.Add(-1)
	defer st.end()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { // ends when Serve has returned, at the latest
		defer func() {
			if p := recover(); p != nil {
				cancel(h.cfg.Recovered(p))
			}
		}()
		if err := st.receive(ctx); err != nil {
			cancel(err)
		}
	}()
	return st.send(ctx)
}

// end removes the watchers and releases the queue.
func (st *stream) end() {
	st.hub.end(st)
	for _, it := range st.take() {
		st.release(it.size)
	}
}

// receive handles requests until the client sends no more. While its client does not read
// the answers, it waits.
func (st *stream) receive(ctx context.Context) error {
	for {
		if st.full() {
			select {
			case <-st.taken:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		r, err := st.client.Receive()
		if err == io.EOF {
			st.hub.sentAll(st)
			return nil
		}
		if err != nil {
			return err
		}
		switch r.Verb {
		case Create:
			st.create(r)
		case Cancel:
			st.hub.cancel(st, r.ID)
		case Progress:
			st.hub.askProgress(st)
		}

	}
}

// create adds a watcher, or answers why it does not.
func (st *stream) create(r Request) {
	w := &watcher{
		stream: st, id: r.ID, key: r.Key, end: r.End, noPut: r.NoPut, noDelete: r.NoDelete,
		prev: r.Prev, fragment: r.Fragment, progress: r.Progress, idle: true,
	}
	if len(w.key) == 0 {
		w.key = zeroKey
	}
	reason := st.hub.cfg.Permissions.Permit(st.hub.cfg.Running, st.actor, func(r store.Rights) error { return r.Read(w.key, w.end) })
	switch {
	case r.Start < 0:
		reason = store.ErrCompacted
	case reason != nil:
	case EmptyRange(w.key, w.end):
		reason = ErrRange
	default:
		st.hub.add(w, r.Start)
		return
	}
	st.hub.mu.Lock()
	st.hub.refuse(st, reason)
	st.hub.mu.Unlock()
}
