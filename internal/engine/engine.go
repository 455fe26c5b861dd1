package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"veche/internal/values"
	"veche/store"
)

// Config configures an Engine. Only FS may be nil.
type Config struct {
	Dir    string
	FS     vfs.FS
	Memory int64 // for buffers and the cache
	Log    *slog.Logger
	// Fatal must end the process. Pebble cannot continue after some errors, and holds its locks then.
	Fatal func(error)
}

// An Engine implements values.Engine. It makes its directory and takes its memory at the first Put.
type Engine struct {
	cfg Config

	open   sync.RWMutex // held for reading while db is used; guards: closed
	closed bool
	db     atomic.Pointer[pebble.DB]

	writing  sync.Mutex      // guards: buffered, flushing, and the opening of db
	buffered int             // bytes since the last flush began
	flushing <-chan struct{} // closed when that has ended

	failed   chan struct{} // closed when failure is set
	failure  error
	failOnce sync.Once
}

// Open returns the Engine in a directory, which need not exist.
func Open(cfg Config) (*Engine, error) {
	if cfg.FS == nil {
		cfg.FS = vfs.Default
	}
	e := &Engine{cfg: cfg, failed: make(chan struct{})}
	if _, err := cfg.FS.Stat(cfg.Dir); errors.Is(err, fs.ErrNotExist) {
		return e, nil
	}
	return e, e.start()
}

func (e *Engine) start() error {
	o := options(e.cfg.FS, e.cfg.Memory)
	o.Logger = logger{e.cfg}
	o.EventListener = &pebble.EventListener{
		FlushEnd: func(f pebble.FlushInfo) { e.fail(f.Err) },
		DataCorruption: func(c pebble.DataCorruptionInfo) {
			e.fail(fmt.Errorf("%w: %s: %w", values.ErrDamaged, c.Path, c.Details))
		},
		BackgroundError: func(err error) { e.cfg.Log.Warn("the values on disk could not be tidied", "err", err) },
	}
	db, err := pebble.Open(e.cfg.Dir, o)
	if err == nil {
		e.db.Store(db)
	}
	return e.wrap(err)
}

// fail makes all writes fail, also those that wait.
func (e *Engine) fail(err error) {
	if err != nil && !isEmptyFlush(err) {
		e.failOnce.Do(func() {
			e.failure = err
			close(e.failed)
		})
	}
}

func (e *Engine) wrap(err error) error {
	switch {
	case err == nil, errors.Is(err, values.ErrDamaged), errors.Is(err, values.ErrClosed), errors.Is(err, values.ErrMissing):
		return err
	case pebble.IsCorruptionError(err):
		return fmt.Errorf("%w: %w", values.ErrDamaged, err)
	}
	return fmt.Errorf("the values in %s: %w", e.cfg.Dir, err)
}

// use calls f, unless there is no database yet.
func (e *Engine) use(f func(*pebble.DB) error) error {
	e.open.RLock()
	defer e.open.RUnlock()
	if e.closed {
		return values.ErrClosed
	}
	if db := e.db.Load(); db != nil {
		return e.wrap(f(db))
	}
	return nil
}

// InUse implements values.Engine.
func (e *Engine) InUse() bool { return e.db.Load() != nil }

// Put implements values.Engine.
func (e *Engine) Put(id store.ValueID, value []byte) error {
	e.open.RLock()
	defer e.open.RUnlock()
	if e.closed {
		return values.ErrClosed
	}
	return e.wrap(e.write(len(id)+len(value), func(db *pebble.DB) error { return db.Set(id, value, pebble.NoSync) }))
}

// Drop implements values.Engine. It must be called from IDs.
func (e *Engine) Drop(id store.ValueID) error {
	return e.wrap(e.write(len(id), func(db *pebble.DB) error { return db.Delete(id, pebble.NoSync) }))
}

// write makes a change of some size. It limits the buffers itself, since Pebble would wait for a full
// disk forever.
func (e *Engine) write(size int, change func(*pebble.DB) error) (err error) {
	e.writing.Lock()
	defer e.writing.Unlock()
	if !e.InUse() {
		if err := e.start(); err != nil {
			return err
		}
	}
	if size += entryOverhead; e.buffered > 0 && e.buffered+size > bufferBytes(e.cfg.Memory)/8*7 {
		if err := e.await(e.flushing); err != nil {
			return err
		}
		if e.flushing, err = e.db.Load().AsyncFlush(); err != nil {
			return err
		}
		e.buffered = 0
	}
	e.buffered += size
	return change(e.db.Load())
}

// await waits for a flush, which may be nil.
func (e *Engine) await(flush <-chan struct{}) error {
	if flush != nil {
		select {
		case <-flush:
		case <-e.failed:
		}
	}
	select {
	case <-e.failed:
		return e.failure
	default:
		return nil
	}
}

// Get implements values.Engine.
func (e *Engine) Get(id store.ValueID) (value []byte, err error) {
	err = e.use(func(db *pebble.DB) error {
		shared, held, err := db.Get(id)
		if err != nil {
			return err
		}
		value = bytes.Clone(shared)
		return held.Close()
	})
	if errors.Is(err, pebble.ErrNotFound) || err == nil && value == nil {
		return nil, values.ErrMissing
	}
	return value, err
}

// IDs implements values.Engine.
func (e *Engine) IDs(yield func(store.ValueID) error) error {
	return e.use(func(db *pebble.DB) error {
		it, err := db.NewIter(nil)
		if err != nil {
			return err
		}
		for more := it.First(); more && err == nil; more = it.Next() {
			err = yield(it.Key())
		}
		return errors.Join(err, it.Close())
	})
}

// Flush implements values.Engine.
func (e *Engine) Flush() error {
	return e.use(func(db *pebble.DB) error {
		flush, err := db.AsyncFlush()
		if err != nil {
			return err
		}
		return e.await(flush)
	})
}

// Shrink implements values.Engine. Compacting the ids tells Pebble which values are garbage.
func (e *Engine) Shrink(ctx context.Context) error {
	if err := e.Flush(); err != nil {
		return err
	}
	return e.use(func(db *pebble.DB) error { return db.Compact(ctx, nil, []byte{0xff}, true) })
}

// Close ends the Engine. It loses what was not flushed.
func (e *Engine) Close() error {
	e.open.Lock()
	defer e.open.Unlock()
	db, was := e.db.Load(), e.closed
	if e.closed = true; db == nil || was {
		return nil
	}
	return e.wrap(db.Close())
}

// logger passes on Pebble's errors.
type logger struct{ cfg Config }

func (l logger) Infof(format string, args ...any) {
	l.cfg.Log.Debug("Pebble reports", "text", fmt.Sprintf(format, args...))
}

func (l logger) Errorf(format string, args ...any) {
	l.cfg.Log.Warn("Pebble reports an error", "text", fmt.Sprintf(format, args...))
}

func (l logger) Fatalf(format string, args ...any) { l.cfg.Fatal(fmt.Errorf(format, args...)) }
