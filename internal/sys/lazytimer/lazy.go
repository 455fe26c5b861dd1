package lazytimer

import (
	"sync"
	"time"
)

const (
	sweepEvery = 10 * time.Millisecond
	// Soon is the time within which a Queue may not have called a task yet. Shorter timeouts need a
	// timer at once.
	Soon = 5 * sweepEvery
)

// A Queue holds the tasks of requests in progress. The zero value is ready for use.
type Queue struct {
	mu    sync.Mutex // guards all below, and the tasks
	first *Task
	sweep *time.Timer // runs while there is a first
}

// A Task is what a request has to do only if it is slow.
type Task struct {
	prev, next *Task
	old        bool // it has seen a sweep
	work       Work // nil unless it is in the queue
	stop       func() bool
}

// Work is the argument of Add as an interface, which a pointer can implement without an allocation.
type Work interface{ Begin() (stop func() bool) }

type workFunc func() (stop func() bool)

func (f workFunc) Begin() func() bool { return f() }

// Add arranges that begin is called unless End is called for t within some milliseconds. begin must
// not block or use q. End calls the function that it returns.
func (q *Queue) Add(t *Task, begin func() (stop func() bool)) { q.AddWork(t, workFunc(begin)) }

// AddWork is Add for w.Begin.
func (q *Queue) AddWork(t *Task, w Work) {
	q.mu.Lock()
	defer q.mu.Unlock()
	*t = Task{next: q.first, work: w}
	switch {
	case q.first != nil:
		q.first.prev = t
	case q.sweep == nil:
		q.sweep = time.AfterFunc(sweepEvery, q.beginOld)
	default:
		q.sweep.Reset(sweepEvery)
	}
	q.first = t
}

// End removes a task, or stops what it has begun. It may be called again.
func (q *Queue) End(t *Task) {
	q.mu.Lock()
	if t.work != nil {
		q.remove(t)
	}
	stop := t.stop
	t.stop = nil
	q.mu.Unlock()
	if stop != nil {
		stop()
	}
}

func (q *Queue) remove(t *Task) {
	if t.next != nil {
		t.next.prev = t.prev
	}
	if t.prev != nil {
		t.prev.next = t.next
	} else if q.first = t.next; q.first == nil {
		q.sweep.Stop()
	}
	t.prev, t.next, t.work = nil, nil, nil
}

// beginOld begins the tasks that were in the queue at the last sweep.
func (q *Queue) beginOld() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for next := q.first; next != nil; {
		t := next
		if next = t.next; t.old {
			t.stop = t.work.Begin()
			q.remove(t)
		}
		t.old = true
	}
	if q.first != nil {
		q.sweep.Reset(sweepEvery)
	}
}

// At calls f in its own goroutine at a time, unless End is called for t before.
func (q *Queue) At(t *Task, when time.Time, f func()) {
	if left := time.Until(when); left < Soon {
		*t = Task{stop: time.AfterFunc(left, f).Stop}
		return
	}
	q.Add(t, func() func() bool { return time.AfterFunc(time.Until(when), f).Stop })
}
