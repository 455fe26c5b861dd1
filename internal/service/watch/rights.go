package watch

import "veche/internal/state/store"

// recheck queues a response without events for each watcher that the rights in a no longer
// allow, so that mayReceive ends it even if no key changes.
func (st *stream) recheck(a *store.Auth) {
	rights := a.Rights(st.actor)
	if rights.Administer() == nil {
		return
	}
	st.hub.mu.Lock()
	defer st.hub.mu.Unlock()
	for _, w := range st.watchers {
		if rights.Read(w.key, w.end) != nil {
			st.push(item{watcher: w})
		}
	}
}

// mayReceive reports whether events may be sent to a watcher now, and cancels it if not. If the
// actor is no longer identified, the error is ErrLoginEnded: only a new stream has a new token.
func (st *stream) mayReceive(w *watcher) (bool, error) {
	if w.denied {
		return false, nil
	}
	h := st.hub
	auth, _ := h.cfg.Permissions.FollowAuth()
	rights := auth.Rights(st.actor)
	refusal := rights.Read(w.key, w.end)
	switch {
	case refusal == nil:
		return true, nil
	case rights.Identified() != nil:
		return false, ErrLoginEnded
	}
	w.denied = true
	found, at := h.drop(w)
	return false, st.sendCanceled(found, &Notice{Revision: at, ID: w.id, Refusal: refusal})
}
