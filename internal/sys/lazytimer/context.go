package lazytimer

import (
	"context"
	"sync"
	"time"
)

// WithTimeout is context.WithTimeout, except that the end of parent may be noticed some
// milliseconds late. timeout must end before the deadline of parent.
func (q *Queue) WithTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout < Soon || parent.Err() != nil {
		return context.WithTimeout(parent, timeout)
	}
	c := &timeoutContext{Context: parent, deadline: time.Now().Add(timeout), done: make(chan struct{})}
	q.Add(&c.task, c.watch)
	return c, func() {
		c.end(context.Canceled)
		q.End(&c.task)
	}
}

type timeoutContext struct {
	context.Context
	deadline time.Time
	done     chan struct{}
	task     Task

	mu  sync.Mutex // guards: err
	err error
}

func (c *timeoutContext) Deadline() (time.Time, bool) { return c.deadline, true }
func (c *timeoutContext) Done() <-chan struct{}       { return c.done }

func (c *timeoutContext) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

func (c *timeoutContext) end(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
		close(c.done)
	}
}

// watch makes c end with its parent or at its deadline.
func (c *timeoutContext) watch() func() bool {
	ctx, cancel := context.WithDeadline(c.Context, c.deadline)
	stop := context.AfterFunc(ctx, func() { c.end(ctx.Err()) })
	return func() bool {
		defer cancel()
		return stop()
	}
}
