package relay

import (
	"sync"
	"sync/atomic"
	"time"
)

// Queue calls functions one at a time, in the order in which they were added. It has a goroutine
// only while there are any, so it needs no closing. The zero value is an empty queue.
type Queue struct {
	length atomic.Int64
	stuck  atomic.Int64 // for how long Flush has waited in vain for the running call

	mu      sync.Mutex // guards: waiting, running
	waiting []func()
	running bool // there is a goroutine
}

// Add adds f. It never waits; the caller must limit Len.
func (q *Queue) Add(f func()) {
	q.length.Add(1)
	q.mu.Lock()
	q.waiting = append(q.waiting, f)
	start := !q.running
	q.running = true
	q.mu.Unlock()
	if start {
		go q.run(nil)
	}
}

// Len returns how many functions have not returned yet.
func (q *Queue) Len() int { return int(q.length.Load()) }

// Flush waits until the functions that were added before have returned, but at most for limit.
// It does not wait that long twice for the same call.
func (q *Queue) Flush(limit time.Duration) {
	if q.Len() == 0 || q.stuck.Load() >= int64(limit) {
		return
	}
	flushed := make(chan struct{})
	q.Add(func() { close(flushed) })
	t := time.NewTimer(limit)
	defer t.Stop()
	select {
	case <-flushed:
	case <-t.C:
		q.stuck.Store(int64(limit))
	}
}

// run calls the functions in batch, and then those that wait.
func (q *Queue) run(batch []func()) {
	defer func() {
		if len(batch) > 0 { // batch[0] has ended the goroutine, as testing.T.Fatal does
			q.returned()
			go q.run(batch[1:])
		}
	}()
	for {
		for ; len(batch) > 0; batch = batch[1:] {
			batch[0]()
			q.returned()
		}
		q.mu.Lock()
		batch, q.waiting = q.waiting, nil
		q.running = len(batch) > 0
		q.mu.Unlock()
		if len(batch) == 0 {
			return
		}
	}
}

func (q *Queue) returned() {
	q.stuck.Store(0)
	q.length.Add(-1)
}
