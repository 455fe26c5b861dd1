package watch

import (
	"sync"
	"sync/atomic"

	"veche/internal/state/store"
	"veche/internal/state/values"
)

// A Feed tells watches that the store may have changed. It also keeps the store as
// it was before its history was discarded, until they have read the end of that: a
// compaction must not overtake them.
type Feed struct {
	changed chan struct{} // has a value after a change
	active  atomic.Bool   // there are watches

	mu  sync.Mutex // guards: old
	old []keptStore
}

// A keptStore must be released.
type keptStore struct {
	*store.Store
	values.Hold
}

// NewFeed returns the Feed of a store that has no watches yet.
func NewFeed() *Feed { return &Feed{changed: make(chan struct{}, 1)} }

// Notify is called after each command.
func (f *Feed) Notify() {
	if f.active.Load() {
		select {
		case f.changed <- struct{}{}:
		default:
		}
	}
}

// Keep is called before a store's history is discarded.
func (f *Feed) Keep(s *store.Store, disk *values.Disk) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.active.Load() { // with the lock, so that the last watch to end leaves nothing
		f.old = append(f.old, keptStore{s.Clone(), disk.Hold()})
	}
}

// take returns the kept stores, the oldest first, and forgets them.
func (f *Feed) take() []keptStore {
	f.mu.Lock()
	defer f.mu.Unlock()
	old := f.old
	f.old = nil
	return old
}

func releaseAll(kept []keptStore) {
	for _, k := range kept {
		k.Release()
	}
}
