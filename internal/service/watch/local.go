package watch

import (
	"context"

	"veche/internal/state/store"
)

// A Local is a watch of this server itself.
type Local struct {
	st    *stream
	taken int64 // the size of the changes that Next has returned
}

// Local returns a watch of the changes after the present, for the Key, End and NoPut of each
// request. The caller must call Close.
func (h *Hub) Local(requests ...Request) *Local {
	st := h.newStream(nil)
	for _, r := range requests {
		h.add(&watcher{stream: st, key: r.Key, end: r.End, noPut: r.NoPut}, 0)
	}
	return &Local{st: st}
}

// Close ends the watch.
func (l *Local) Close() {
	l.release()
	l.st.end()
}

func (l *Local) release() {
	l.st.release(l.taken)
	l.taken = 0
}

// passHere puts a change into the queue of a watcher of a Local, without encoding or loading it.
func (h *Hub) passHere(w *watcher, c *change) {
	if !w.stream.pushIfRoom(item{change: new(c.Change), size: int64(itemBytes + len(c.KV.Key) + c.KV.ValueSize())}) {
		h.fallBehind(w, c.Revision)
	}
}

// Next waits for changes and returns them. It returns none if there were too many to be
// kept: then the caller must read the store, and watch again. Their values may be on disk. They count as
// queued until the next call.
func (l *Local) Next(ctx context.Context) (changes []store.Change, err error) {
	st := l.st
	l.release()
	for {
		select {
		case <-st.wake:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		missed := false
		for _, it := range st.take() {
			l.taken += it.size
			switch {
			case it.control != nil && it.control.Canceled:
				err = ErrWatchers
			case it.read != nil:
				missed = true
			case it.change != nil:
				changes = append(changes, *it.change)
			}
		}
		switch {
		case err != nil || missed:
			return nil, err
		case len(changes) > 0:
			return changes, nil
		}
	}
}
