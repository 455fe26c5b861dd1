package lazytimer

import "sync/atomic"

// An Event wakes those that wait for its next occurrence. While none does, an occurrence costs one
// atomic load. The zero value is ready.
type Event struct{ next atomic.Pointer[chan struct{}] }

// Next returns a channel that is closed at the next occurrence. Call it before looking at what the event changes.
func (e *Event) Next() <-chan struct{} {
	for {
		if c := e.next.Load(); c != nil {
			return *c
		}
		e.next.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

// Occur wakes all that wait.
func (e *Event) Occur() {
	if c := e.next.Load(); c != nil && e.next.CompareAndSwap(c, nil) {
		close(*c)
	}
}
