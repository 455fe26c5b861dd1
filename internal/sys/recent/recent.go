package recent

import (
	"sync"
	"time"
)

// waitMax is how long a read is waited for. The dashboard and veche status wait longer for their answers.
const waitMax = time.Second

// A Value is the latest result of a function, of which one call runs at a time.
type Value[T any] struct {
	read func() T

	mu    sync.Mutex // guards: the rest
	last  T
	began time.Time     // of the running call
	done  chan struct{} // closed at its end; nil if none runs
}

// New returns a Value that is first until read has returned.
func New[T any](first T, read func() T) *Value[T] { return &Value[T]{read: read, last: first} }

// Get returns the result of the running call or of a new one. Once that has taken waitMax, it returns the one before, and false.
func (v *Value[T]) Get() (value T, fresh bool) {
	done, began := v.begin()
	select {
	case <-done:
		fresh = true
	case <-time.After(waitMax - time.Since(began)):
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.last, fresh
}

// begin starts a call unless one runs. Its goroutine has no owner, since it may never end.
func (v *Value[T]) begin() (done <-chan struct{}, began time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.done == nil {
		v.done, v.began = make(chan struct{}), time.Now()
		go func() {
			value := v.read()
			v.mu.Lock()
			defer v.mu.Unlock()
			close(v.done)
			v.last, v.done = value, nil
		}()
	}
	return v.done, v.began
}
