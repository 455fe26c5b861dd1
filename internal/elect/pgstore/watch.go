package pgstore

import (
	"context"
	"slices"
	"time"

	"veche/internal/elect/backend"
)

// add returns a new watch, and the function that ends it.
func (p *poller) add(s backend.Subject, seen func(backend.View)) (w *watch, end func()) {
	return p.start(&watch{subject: s, seen: seen})
}

func (p *poller) start(w *watch) (_ *watch, end func()) {
	name, _ := split(w.subject.Name)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.watches[name] == nil {
		p.watches[name] = map[*watch]bool{}
	}
	if w.name, p.watches[name][w] = name, true; w.ofRules {
		p.expect(w)
	} else {
		p.mark(w)
	}
	return w, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		w.ended = true
		p.waiter.Forget(&w.position)
		if delete(p.watches[name], w); len(p.watches[name]) == 0 {
			delete(p.watches, name)
			delete(p.groups, name)
		}
	}
}

// Watch implements backend.Client.
func (c *Client) Watch(ctx context.Context, s backend.Subject, seen func(backend.View)) error {
	_, end := c.polls.start(&watch{subject: s, seen: seen, ofRules: s.Queue})
	defer end()
	<-ctx.Done()
	return ctx.Err()
}

// CatchUp implements backend.Client.
func (c *Client) CatchUp(ctx context.Context) {
	p, polled := c.polls, make(chan struct{})
	p.mu.Lock()
	p.waiters = append(p.waiters, polled)
	p.mu.Unlock()
	signal(p.wake)
	select {
	case <-polled:
	case <-ctx.Done():
	}
}

// Observer implements backend.Client.
func (c *Client) Observer(ttl time.Duration) backend.Observer { return observer{c.polls, ttl} }

type observer struct {
	*poller
	ttl time.Duration
}

// Observe implements backend.Observer. Each poll confirms the views that have not changed.
func (o observer) Observe(ctx context.Context, s backend.Subject, show func(backend.View, bool)) error {
	wasRead := make(chan struct{}, 1)
	w, end := o.add(s, func(backend.View) { signal(wasRead) })
	defer end()
	var shown *backend.View // nil unless the latest call of show had a current view
	for stale, expires := false, time.After(o.ttl); ; {
		select {
		case <-wasRead:
		case <-expires:
		case <-ctx.Done():
			return ctx.Err()
		}
		o.mu.Lock()
		v, left := w.view, time.Until(o.confirmed(w).Add(o.ttl))
		if left > 0 {
			expires = time.After(left)
		} else {
			o.mark(w) // so that the next answer wakes this call
		}
		o.mu.Unlock()
		if left > 0 && (shown == nil || !slices.Equal(v.Keys, shown.Keys)) {
			shown, stale = &v, false
			show(v, true)
		} else if left <= 0 && !stale {
			shown, stale = nil, true
			show(v, false)
		}
	}
}
