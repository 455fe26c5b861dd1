package longlock

import "sync"

// An RWMutex is a Mutex that readers can share. As with sync.RWMutex, a waiting writer keeps new readers out, and the
// readers that have waited for one writer come before the next.
type RWMutex struct {
	mu      sync.Mutex // guards: the rest
	readers int        // that hold it
	queued  int        // readers that wait for a writer
	writers int        // the holder and those that wait
	// A signal hands the lock to the goroutines that it wakes.
	read, write sync.Cond
}

func (m *RWMutex) wait(turn *sync.Cond) {
	if turn.L == nil {
		turn.L = &m.mu
	}
	turn.Wait()
}

// Lock locks m for writing.
func (m *RWMutex) Lock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.writers++; m.writers > 1 || m.readers > 0 {
		m.wait(&m.write)
	}
}

// TryLock is Lock if that need not wait, and reports whether it was.
func (m *RWMutex) TryLock() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	free := m.writers == 0 && m.readers == 0
	if free {
		m.writers++
	}
	return free
}

// Unlock undoes Lock.
func (m *RWMutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.writers--; m.writers < 0 {
		panic("longlock: the mutex is not locked")
	}
	if m.readers, m.queued = m.queued, 0; m.readers > 0 {
		m.read.Broadcast()
	} else {
		m.write.Signal()
	}
}

// RLock locks m for reading.
func (m *RWMutex) RLock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.writers == 0 {
		m.readers++
		return
	}
	m.queued++
	m.wait(&m.read)
}

// TryRLock is RLock if that need not wait, and reports whether it was.
func (m *RWMutex) TryRLock() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.writers == 0 {
		m.readers++
	}
	return m.writers == 0
}

// RUnlock undoes RLock.
func (m *RWMutex) RUnlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.readers--; m.readers < 0 {
		panic("longlock: the mutex is not locked for reading")
	}
	if m.readers == 0 {
		m.write.Signal()
	}
}
