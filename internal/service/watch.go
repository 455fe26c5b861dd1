package service

import (
	"context"
	"io"

	"veche/store"
)

// NoWatchID is the id in notices that belong to no watcher.
const NoWatchID = -1

// A WatchClient is the stream of a client that watches. One goroutine calls Receive, and
// another one the rest.
type WatchClient interface {
	// Receive returns the next request, or io.EOF if the client sends no more.
	Receive() (WatchRequest, error)
	// SendNotice sends a response without events.
	SendNotice(*WatchNotice) error
	// SendEvents sends events, which must not be changed.
	SendEvents(WatchEvents) error
	// Reserve waits for memory for events from the store, and holds it until Release.
	Reserve(ctx context.Context, bytes int64) error
	Release()
}

// A WatchVerb is what a WatchRequest asks for.
type WatchVerb uint8

// The verbs of a WatchRequest. One without a verb is ignored.
const (
	WatchCreate   WatchVerb = iota + 1
	WatchCancel             // the watcher with the ID
	WatchProgress           // of the whole stream
)

// A WatchRequest is a request on a stream of watches.
type WatchRequest struct {
	Verb            WatchVerb
	ID              int64 // 0 for a new watcher selects a free one
	Key, End        []byte
	Start           store.Revision // 0 for the changes after the present
	NoPut, NoDelete bool
	Prev            bool // send previous versions
	Fragment        bool // split large responses
	Progress        bool // tell the progress now and then
}

// A WatchNotice tells that a watcher was created or canceled, that it was refused (both), or
// else the progress.
type WatchNotice struct {
	Header            Header
	ID                int64
	Created, Canceled bool
	Refusal           error          // why it was refused
	Compacted         store.Revision // the first that can be watched, if it was canceled for that
}

// WatchEvents are events for one watcher, as Protocol has encoded them.
type WatchEvents struct {
	ID       int64
	Header   []byte
	Events   [][]byte
	Fragment bool // the watcher wants a large response split
	Reserved bool // they are from the store, and have the memory of Reserve
}

// Watch serves a stream of requests for watches and of their events, and returns why it has
// ended: io.EOF if the client sends no more and has no watcher. A call of Receive may outlast it.
func (s *Service) Watch(ctx context.Context, client WatchClient) error {
	if s.cfg.Node.Brief().Replaying { // a watch "from now" would begin in the past
		if err := s.Read(ctx, false, func(*store.Store) error { return nil }); err != nil {
			return err
		}
	}
	st := s.watches.newStream(client)
	st.actor = actorOf(ctx)
	st.hub.streams.Add(1)
	defer st.hub.streams.Add(-1)
	defer st.end()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { // ends when Watch has returned, at the latest
		defer func() {
			if p := recover(); p != nil {
				cancel(s.cfg.Panics.Recovered("watch", p))
			}
		}()
		if err := st.receive(ctx); err != nil {
			cancel(err)
		}
	}()
	return st.send(ctx)
}

// end removes the watchers and releases the queue.
func (st *watchStream) end() {
	st.hub.end(st)
	for _, it := range st.take() {
		st.release(it.size)
	}
}

// receive handles requests until the client sends no more. While its client does not read
// the answers, it waits.
func (st *watchStream) receive(ctx context.Context) error {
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
		case WatchCreate:
			st.create(r)
		case WatchCancel:
			st.hub.cancel(st, r.ID)
		case WatchProgress:
			st.hub.askProgress(st)
		}

	}
}

// create adds a watcher, or answers why it does not.
func (st *watchStream) create(r WatchRequest) {
	w := &watcher{
		stream: st, id: r.ID, key: r.Key, end: r.End, noPut: r.NoPut, noDelete: r.NoDelete,
		prev: r.Prev, fragment: r.Fragment, progress: r.Progress, idle: true,
	}
	if len(w.key) == 0 {
		w.key = zeroKey
	}
	reason := st.hub.s.permit(st.hub.s.cfg.Running, st.actor, func(r store.Rights) error { return r.Read(w.key, w.end) })
	switch {
	case r.Start < 0:
		reason = store.ErrCompacted
	case reason != nil:
	case emptyRange(w.key, w.end):
		reason = ErrWatchRange
	default:
		st.hub.add(w, r.Start)
		return
	}
	st.hub.mu.Lock()
	st.hub.refuse(st, reason)
	st.hub.mu.Unlock()
}
