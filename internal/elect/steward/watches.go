package steward

import (
	"context"

	"veche/internal/elect/backend"
)

// user is who needs a watch.
type user uint8

const (
	forRules user = 1 << iota
	forApplication
)

// watch keeps the state of a subject.
type watch struct {
	users  user
	cancel context.CancelFunc
	view   *backend.View // nil until it is read
}

// watch makes a user receive the states of a subject, beginning with the present one.
func (l *loop) watch(s backend.Subject, u user) {
	w := l.watches[s]
	if w == nil {
		w = l.startWatch(s)
	}
	w.users |= u
	if w.view != nil {
		l.show(s, u, *w.view)
	}
}

func (l *loop) startWatch(s backend.Subject) *watch {
	ctx, cancel := context.WithCancel(l.ctx)
	w := &watch{cancel: cancel}
	l.watches[s] = w
	go func() {
		l.failUnlessEnded(ctx, l.client.Watch(ctx, s, func(v backend.View) {
			l.post(func() {
				if ctx.Err() == nil {
					w.view = &v
					l.show(s, w.users, v)
				}
			})
		}))
	}()
	return w
}

func (l *loop) show(s backend.Subject, to user, v backend.View) {
	if to&forRules != 0 {
		l.rules.Seen(s.Name, v.Revision, v.Keys)
		l.history.seen(s.Name, v.Keys)
		l.again = true
	}
	if to&forApplication != 0 {
		l.job.seen(s, v)
	}
}

func (l *loop) unwatch(s backend.Subject, u user) {
	if w := l.watches[s]; w != nil {
		if w.users &^= u; w.users == 0 {
			w.cancel()
			delete(l.watches, s)
		}
	}
}
