package engine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"veche/internal/state/store"
	"veche/internal/state/values"
)

// Config configures an Engine.
type Config struct {
	Dir    string
	Notes  string // the file of a Folder's values.Notebook
	FS     vfs.FS // nil for that of the system
	Memory int64  // for buffers and the cache
	Files  int    // how many may be open; FilesMin is used if it is less
	Log    *slog.Logger
	// Reserve may be nil. Otherwise no blob file is rewritten before the first call of Fit.
	Reserve Reserve
	// ReadOnly leaves the files as they are. Only Get, IDs and Close may be called then.
	ReadOnly bool
	// Gone may be nil. It reports whether the data directory of a Folder was deleted or replaced.
	Gone func() bool

	faults    *faults         // may be nil
	abandoned <-chan struct{} // see Folder.Abandon
}

// An Engine implements values.Engine. It makes its directory and takes its memory at the first Put.
type Engine struct {
	cfg        Config
	scheduler  *scheduler    // that of db
	cache      *pebble.Cache // that of db, which keeps it
	files      *files
	merging    atomic.Bool   // compactions copy the values too
	flushBytes atomic.Int64  // the most that a flush writes
	garbage    atomic.Uint64 // the bits of the result of garbageAllowed
	lastOld    func() string // returns the highest id before the first Put

	working context.Context // ends with the first failure
	fail    context.CancelCauseFunc
	sound   context.Context // ends with that, or with the first damage that Pebble has met
	harm    context.CancelCauseFunc

	open   sync.RWMutex // held for reading while db is used; guards: closed
	closed bool
	db     atomic.Pointer[pebble.DB]

	writing  sync.Mutex      // guards: buffered, flushing, and the creation of db
	buffered int             // bytes since flushing began
	flushing <-chan struct{} // closed when the last full buffer is flushed

	marking sync.Mutex // guards: marker, flushed
	marker  *atomicfs.Marker
	flushed uint64 // the marker's sequence number, if this Engine has written it
}

func newEngine(cfg Config) *Engine {
	e := &Engine{cfg: cfg}
	e.lastOld = sync.OnceValue(func() (id string) {
		_ = e.use(func(db *pebble.DB) error { id = lastID(db); return nil })
		return id
	})
	e.flushBytes.Store(int64(cfg.bufferBytes()))
	if e.garbage.Store(math.Float64bits(garbageRatio)); cfg.Reserve != nil {
		e.garbage.Store(math.Float64bits(1))
	}
	return e
}

// use calls f, unless there is no database yet.
func (e *Engine) use(f func(*pebble.DB) error) error {
	e.open.RLock()
	defer e.open.RUnlock()
	if e.closed {
		return cmp.Or(e.Err(), values.ErrClosed)
	}
	if db := e.db.Load(); db != nil {
		return f(db)
	}
	return nil
}

// InUse implements values.Engine.
func (e *Engine) InUse() bool { return e.db.Load() != nil }

// Put implements values.Engine.
func (e *Engine) Put(id store.ValueID, value []byte) error {
	if e.has(id, value) {
		return e.Err()
	}
	e.open.RLock()
	defer e.open.RUnlock()
	if e.closed {
		return cmp.Or(e.Err(), values.ErrClosed)
	}
	return e.write(len(id)+len(value), func(db *pebble.DB) error { return db.Set(id, value, pebble.NoSync) })
}

// Drop implements values.Engine. It must be called from IDs.
func (e *Engine) Drop(id store.ValueID) error {
	return e.write(len(id), func(db *pebble.DB) error { return db.Delete(id, pebble.NoSync) })
}

// write makes a change of some size. It limits the buffers itself, since Pebble would wait for a full
// disk forever.
func (e *Engine) write(size int, change func(*pebble.DB) error) (err error) {
	e.writing.Lock()
	defer e.writing.Unlock()
	if err := e.Err(); err != nil {
		return err
	}
	if !e.InUse() {
		if err := e.create(); err != nil {
			return err
		}
	}
	if size += entryOverhead; e.buffered > 0 && e.buffered+size > int(e.flushBytes.Load())/16*15 {
		if err := e.await(e.flushing); err != nil {
			return err
		}
		if e.flushing, err = e.db.Load().AsyncFlush(); err != nil {
			return e.explain(err)
		}
		e.buffered = 0
	}
	e.buffered += size
	return e.explain(change(e.db.Load()))
}

// await waits for a flush, which may be nil.
func (e *Engine) await(flush <-chan struct{}) error {
	if flush != nil {
		select {
		case <-flush:
		case <-e.Failed():
		}
	}
	return e.Err()
}

// Get implements values.Engine.
func (e *Engine) Get(id store.ValueID) (value []byte, err error) {
	r := e.files.readers
	r.beginGet()
	defer r.add(&r.gets, -1)
	err = e.use(func(db *pebble.DB) error {
		shared, held, err := db.Get(id)
		if err == nil {
			value = bytes.Clone(shared)
			err = held.Close() // returns the error of the blob file
		}
		if errors.Is(err, pebble.ErrNotFound) {
			return nil
		}
		return e.explain(err)
	})
	if err != nil {
		return nil, err
	} else if value == nil {
		return nil, values.ErrMissing
	}
	return value, nil
}

// IDs implements values.Engine.
func (e *Engine) IDs(yield func(store.ValueID) error) error {
	return e.scan(func(it *pebble.Iterator) (err error) {
		for more := it.First(); more && err == nil; more = it.Next() {
			err = yield(it.Key())
		}
		return err
	})
}

// scan calls f with an iterator, unless there is no database yet.
func (e *Engine) scan(f func(*pebble.Iterator) error) error {
	r := e.files.readers
	r.add(&r.scans, 1)
	defer r.add(&r.scans, -1)
	return e.use(func(db *pebble.DB) error {
		it, err := db.NewIter(nil)
		if err != nil {
			return e.explain(err)
		}
		return cmp.Or(f(it), e.explain(it.Close()))
	})
}

// Flush implements values.Engine.
func (e *Engine) Flush() error {
	e.marking.Lock()
	defer e.marking.Unlock()
	return cmp.Or(e.use(func(db *pebble.DB) error {
		next := sequence(db)
		if next == e.flushed {
			return nil
		}
		flush, err := db.AsyncFlush()
		if err == nil {
			err = e.await(flush)
		}
		if err == nil {
			err = e.marker.Move(e.files.mark(next))
		}
		if err == nil {
			e.flushed = next
		}
		return e.explain(err)
	}), e.Err())
}

// Close ends the Engine, and returns its failure if it has one. It loses what was not flushed.
func (e *Engine) Close() (err error) {
	e.open.Lock()
	defer e.open.Unlock()
	if db := e.db.Load(); db != nil && !e.closed {
		err = db.Close()
		if e.marker != nil {
			_ = e.marker.Close() // a directory
		}
	}
	e.closed = true
	e.files.pins.dropAll()
	return cmp.Or(e.Err(), err)
}
