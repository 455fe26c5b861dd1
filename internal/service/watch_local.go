package service

import (
	"context"

	"veche/store"
)

// watchHere returns a watch for this server itself, of the changes after the present. The
// caller reads them with next, and must call end.
func (h *watchHub) watchHere(watchers ...*watcher) *watchStream {
	st := h.newStream(nil)
	for _, w := range watchers {
		w.stream = st
		h.add(w, 0)
	}
	return st
}

// passHere puts a change into the queue of a watcher of watchHere, without encoding it.
func (h *watchHub) passHere(w *watcher, c *watchChange) {
	if !w.stream.pushIfRoom(watchItem{change: new(c.Change), size: int64(watchItemBytes + c.size())}) {
		h.fallBehind(w, c.Revision)
	}
}

// next waits for changes and returns them. It returns none if there were too many to be
// kept: then the caller must read the store, and watch again.
func (st *watchStream) next(ctx context.Context) (changes []store.Change, err error) {
	for {
		select {
		case <-st.wake:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		missed := false
		for _, it := range st.take() {
			st.release(it.size)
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
