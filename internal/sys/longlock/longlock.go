package longlock

import (
	"sync"
	"sync/atomic"
)

// A Mutex lets virtual time pass while goroutines wait for it. The zero value is unlocked.
type Mutex struct {
	mu    sync.Mutex // guards: users
	users int        // the holder and those that wait
	turn  sync.Cond  // a signal hands the lock to the goroutine that it wakes
}

// Lock waits until m is unlocked, and locks it.
func (m *Mutex) Lock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.turn.L == nil {
		m.turn.L = &m.mu
	}
	if m.users++; m.users > 1 {
		m.turn.Wait()
	}
}

// Unlock unlocks m, which must be locked.
func (m *Mutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.users--; m.users < 0 {
		panic("longlock: the mutex is not locked")
	}
	m.turn.Signal()
}

// OnceValue returns a function that calls f once, under such a mutex, and then returns its result without a lock.
func OnceValue[T any](f func() T) func() T {
	var once struct {
		running Mutex
		done    atomic.Bool
		result  T
	}
	return func() T {
		if once.done.Load() {
			return once.result
		}
		once.running.Lock()
		defer once.running.Unlock()
		if !once.done.Load() {
			once.result = f()
			once.done.Store(true)
		}
		return once.result
	}
}
