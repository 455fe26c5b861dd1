package engine

import (
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// filesPerGet is what a Get may open: a table and a blob file.
const filesPerGet = 2

// readers limits the files that are open for reading. The size of Pebble's cache does not, since files that
// have left it stay open while they are in use, and until a goroutine has time to close them.
type readers struct {
	limit int

	mu    sync.Mutex // guards: taken
	taken int        // open files, and those that running Gets may open
	freed sync.Cond
}

func newReaders(limit int) *readers {
	r := &readers{limit: limit}
	r.freed.L = &r.mu
	return r
}

// cacheSize returns how many files Pebble may keep open without using them.
func (r *readers) cacheSize() int { return r.limit / 4 * 3 }

// begin waits until a Get may run.
func (r *readers) begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.taken+filesPerGet > r.limit {
		r.freed.Wait()
	}
	r.taken += filesPerGet
}

func (r *readers) end() { r.add(-filesPerGet) }

func (r *readers) add(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.taken += n
	r.freed.Signal()
}

// count returns a file that is counted until it is closed.
func (r *readers) count(f vfs.File) vfs.File {
	r.add(1)
	return counted{f, r}
}

type counted struct {
	vfs.File
	r *readers
}

func (c counted) Close() error {
	defer c.r.add(-1)
	return c.File.Close()
}
