package engine

import (
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A readAhead is a file that prefetches while it is read in order, as for a member that catches up.
// Pebble turns the kernel's read-ahead off, and has its own only for iterators.
type readAhead struct {
	vfs.File

	mu      sync.Mutex // guards the following
	begin   int64      // of the latest reads that were in order
	end     int64
	fetched int64 // up to where the file was prefetched for them
}

func (f *readAhead) ReadAt(p []byte, off int64) (int, error) {
	if from, to := f.note(off, off+int64(len(p))); from < to {
		_ = f.Prefetch(from, to-from) // only a hint
	}
	return f.File.ReadAt(p, off)
}

// note notes a read, and returns what to prefetch: twice as much as has been read in order.
func (f *readAhead) note(off, end int64) (from, to int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if off < f.end || off > f.end+readGapMax {
		f.begin, f.fetched = off, off
	}
	f.end = end
	window := min(2*(off-f.begin), readAheadMax)
	if window == 0 || f.fetched >= end+window/2 {
		return 0, 0
	}
	from, f.fetched = max(f.fetched, off), end+window
	return from, f.fetched
}
