package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"veche/internal/state/store"
	"veche/internal/state/values"
)

// A Folder is an Engine that outlasts damage. It implements values.Engine, values.Batcher, values.Medium, values.Reporter,
// values.Locator and values.Notebook.
//
// If the Engine is damaged, the Folder flushes it, sets its blob files aside, and begins an empty one. A value
// that the new Engine lacks is read from those files, and moved if the disk has room. A scrub reads all
// values, and the files are removed after it.
type Folder struct {
	cfg     Config
	working context.Context // ends with the first failure
	fail    context.CancelCauseFunc
	abandon func()
	used    atomic.Bool // it was damaged, at any time

	mu     sync.RWMutex // held for reading during each call of the Engine; guards: closed, changes of engine
	engine atomic.Pointer[Engine]
	aside  atomic.Pointer[aside] // nil if no files are set aside
	closed bool

	fitted, room atomic.Int64          // the arguments of the last Fit
	unmoved      atomic.Int64          // bytes of aside that have not been moved, at most
	scrubbed     atomic.Pointer[aside] // aside at BeginScrub, unless a value could not be moved since
	emptied      atomic.Pointer[aside] // aside, if a scrub has moved all its values
}

// OpenFolder returns the Folder in a directory, which need not exist. With ReadOnly it changes nothing, and
// searches the files of a damaged Engine before it returns.
func OpenFolder(cfg Config) (*Folder, error) {
	cfg.FS, cfg.faults = cmp.Or(cfg.FS, vfs.Default), &faults{known: map[string]struct{}{}}
	wanted, abandon := context.WithCancel(context.Background())
	cfg.abandoned = wanted.Done()
	f := &Folder{cfg: cfg, abandon: abandon}
	f.working, f.fail = context.WithCancelCause(context.Background())
	f.room.Store(math.MaxInt64)
	f.mu.Lock()
	defer f.mu.Unlock()
	e, err := Open(cfg)
	if errors.Is(err, values.ErrDamaged) {
		err = f.renew(err)
	} else if err == nil {
		if err = f.begin(e, false); err != nil {
			_ = e.Close()
		}
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}

// renew replaces a damaged Engine, which must be closed.
func (f *Folder) renew(damage error) error {
	if f.cfg.ReadOnly {
		return f.begin(emptyEngine(f.cfg), true)
	}
	f.cfg.Log.Warn("the files of the values are damaged; the intact values are moved to new ones", "dir", f.cfg.Dir, "err", damage)
	if err := setAside(f.cfg.FS, f.cfg.Dir); err != nil {
		return fmt.Errorf("the damaged files in %s cannot be set aside: %w", f.cfg.Dir, err)
	}
	e, err := Open(f.cfg)
	if err != nil {
		return err
	}
	if working := f.fitted.Load(); working != 0 {
		e.Fit(working, f.room.Load())
	}
	return f.begin(e, true)
}

// emptyEngine returns an Engine without files, in place of a damaged one that must not be changed.
func emptyEngine(cfg Config) *Engine {
	cfg.FS = vfs.NewMem()
	e, _ := Open(cfg) // there is no directory that could cause an error
	return e
}

// begin makes e the Engine, and searches the files that are set aside.
func (f *Folder) begin(e *Engine, renewed bool) error {
	f.engine.Store(e)
	all, err := f.cfg.FS.List(f.cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	names := withSuffix(all, asideSuffix)
	if renewed && f.cfg.ReadOnly {
		names = append(names, withSuffix(all, blobSuffix)...)
	}
	if renewed || len(names) > 0 {
		f.cfg.faults.renew()
	}
	f.used.Store(renewed || len(names) > 0 || slices.Contains(all, DamagedMark))
	if f.aside.Swap(nil).close(); len(names) > 0 {
		a := searchAside(f.cfg.FS, f.cfg.Dir, names)
		f.aside.Store(a)
		f.unmoved.Store(a.size)
		if f.cfg.ReadOnly {
			<-a.searched
		}
	}
	context.AfterFunc(e.sound, func() {
		if e.Err() != nil || f.cfg.awaitDirectory() == nil {
			f.replace(e, context.Cause(e.sound))
		}
	})
	return nil
}

// replace replaces an Engine after an error, unless that has happened. If the error is no damage, or the
// buffers cannot be saved, the Folder fails.
func (f *Folder) replace(e *Engine, cause error) {
	if err := e.Err(); err != nil {
		f.fail(err)
		return
	}
	e.harm(cause) // which ends a Shrink
	if f.cfg.isGone() {
		return // the open files are the last copies
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed || f.engine.Load() != e || f.Err() != nil {
		return
	}
	var err error
	if !f.cfg.ReadOnly {
		err = e.Flush()
		_ = e.relink() // Close would free the last copy of a removed file
	}
	if _ = e.Close(); err == nil { // its files are given up, whatever Pebble reports
		err = f.renew(cause)
	}
	if err != nil {
		f.fail(err)
	}
}

// use calls op, and again with a new Engine if it has met damage.
func (f *Folder) use(op func(*Engine) error) error {
	for tries := 0; ; tries++ {
		e, err := f.once(op)
		if err == nil || err == values.ErrMissing {
			return err
		}
		if !errors.Is(err, values.ErrDamaged) || tries == renewalsMax || f.Err() != nil {
			return cmp.Or(f.Err(), err)
		}
		if err := f.cfg.awaitDirectory(); err != nil { // a failure would end the process, which may have the only copy of other data
			return err
		}
		f.replace(e, err)
	}
}

func (f *Folder) once(op func(*Engine) error) (*Engine, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	e := f.engine.Load()
	return e, op(e)
}

// Failed returns a channel that is closed at the first error after which the Folder cannot be used.
func (f *Folder) Failed() <-chan struct{} { return f.working.Done() }

// Err returns that error, or nil.
func (f *Folder) Err() error { return context.Cause(f.working) }

// InUse implements values.Engine.
func (f *Folder) InUse() bool { return f.used.Load() || f.engine.Load().InUse() }

// Put implements values.Engine.
func (f *Folder) Put(id store.ValueID, value []byte) error {
	return f.use(func(e *Engine) error { return e.Put(id, value) })
}

// Get implements values.Engine.
func (f *Folder) Get(id store.ValueID) (value []byte, err error) {
	err = f.use(func(e *Engine) (err error) {
		a := f.aside.Load()
		value, err = e.Get(id)
		if a == nil || err != values.ErrMissing && (err != nil || id.Matches(value)) {
			return err
		}
		old, failed := a.get(id)
		if failed == nil && id.Matches(old) {
			value = old
			return f.move(e, id, old)
		}
		if failed == values.ErrMissing {
			return err
		}
		return cmp.Or(failed, err)
	})
	return value, err
}

// GetMany implements values.Batcher. It leaves out the values that are set aside.
func (f *Folder) GetMany(ids []store.ValueID) (found [][]byte) {
	_, _ = f.once(func(e *Engine) error { found = e.GetMany(ids); return nil })
	return found
}

// move puts a value that was set aside, if the disk has room for all of them and a quarter more.
func (f *Folder) move(e *Engine, id store.ValueID, value []byte) error {
	if f.cfg.ReadOnly || f.room.Load()/5*4 < f.unmoved.Load() {
		f.scrubbed.Store(nil)
		return nil
	}
	f.unmoved.Add(-int64(len(value)))
	return e.Put(id, value)
}

// IDs implements values.Engine. It leaves out the values that are set aside, and may yield an id twice.
func (f *Folder) IDs(yield func(store.ValueID) error) error {
	return f.use(func(e *Engine) error { return e.IDs(yield) })
}

// Drop implements values.Engine. It must be called from IDs.
func (f *Folder) Drop(id store.ValueID) error { return f.engine.Load().Drop(id) }

// Flush implements values.Engine.
func (f *Folder) Flush() error { return f.use((*Engine).Flush) }

// Shrink implements values.Engine.
func (f *Folder) Shrink(ctx context.Context) error {
	return f.use(func(e *Engine) error { return e.Shrink(ctx) })
}

// Fit is Engine.Fit.
func (f *Folder) Fit(working, room int64) {
	f.fitted.Store(working)
	f.room.Store(room)
	_ = f.use(func(e *Engine) error { e.Fit(working, room); return nil })
}

// Faults implements values.Medium.
func (f *Folder) Faults() uint64 {
	f.cfg.faults.mu.Lock()
	defer f.cfg.faults.mu.Unlock()
	return f.cfg.faults.count
}

// OnFault implements values.Reporter.
func (f *Folder) OnFault(grown func()) {
	f.cfg.faults.mu.Lock()
	defer f.cfg.faults.mu.Unlock()
	f.cfg.faults.grown = grown
}

// WasDamaged implements values.Medium.
func (f *Folder) WasDamaged() bool { return f.used.Load() }

// BeginScrub implements values.Medium.
func (f *Folder) BeginScrub() {
	_ = f.use(func(e *Engine) error {
		f.scrubbed.Store(f.aside.Load())
		return e.emptyCache()
	})
}

// EndScrub implements values.Medium.
func (f *Folder) EndScrub() bool {
	a := f.scrubbed.Swap(nil)
	if a == nil || a != f.aside.Load() {
		return false
	}
	f.emptied.Store(a)
	return true
}

// DropSetAside implements values.Medium.
func (f *Folder) DropSetAside() error {
	if f.cfg.isGone() {
		return nil
	}
	return f.use(func(e *Engine) error {
		if err := e.Flush(); err != nil {
			return err
		}
		a := f.emptied.Swap(nil)
		if a == nil || !f.aside.CompareAndSwap(a, nil) {
			return nil
		}
		f.cfg.Log.Info("the intact values have been moved; the damaged files are removed", "dir", f.cfg.Dir)
		return a.remove()
	})
}

// Close is Engine.Close.
func (f *Folder) Close() error {
	f.Abandon()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	f.aside.Load().close()
	return cmp.Or(f.Err(), f.engine.Load().Close())
}
