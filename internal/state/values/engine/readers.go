package engine

import (
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// filesPerGet is what a Get may open: a table and a blob file.
const filesPerGet = 2

// getsPerBatch is how many Gets a batch counts as. Its iterator may open a table in each level and in each layer of L0.
const getsPerBatch = 12

// readers limits the files that are open for reading. The size of Pebble's cache does not, since files that
// have left it stay open while they are in use, and until a goroutine has time to close them.
type readers struct {
	limit int

	mu                sync.Mutex // guards: open, gets, scans
	open, gets, scans int        // files, and running calls of Get and scan
	changed           sync.Cond
}

func newReaders(limit int) *readers {
	r := &readers{limit: limit}
	r.changed.L = &r.mu
	return r
}

// cacheSize returns how many files Pebble may keep open without using them.
func (r *readers) cacheSize() int { return r.limit / 4 * 3 }

// beginGet waits until a Get may run. One may always run beside a scan, which may be waiting for it.
func (r *readers) beginGet() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.open+(r.gets+1)*filesPerGet > r.limit && (r.gets > 0 || r.scans == 0) {
		r.changed.Wait()
	}
	r.gets++
}

// beginBatch reports whether a batch may run, and counts it if so.
func (r *readers) beginBatch() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open+(r.gets+getsPerBatch)*filesPerGet > r.limit {
		return false
	}
	r.gets += getsPerBatch
	return true
}

// add changes one of the counters.
func (r *readers) add(counter *int, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*counter += n
	r.changed.Broadcast()
}

// count returns a file that is counted until it is closed.
func (r *readers) count(f vfs.File) vfs.File {
	r.add(&r.open, 1)
	return counted{f, r}
}

type counted struct {
	vfs.File
	r *readers
}

func (c counted) Close() error {
	defer c.r.add(&c.r.open, -1)
	return c.File.Close()
}
