package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"syscall"

	"veche/internal/state/values"
)

// Failed returns a channel that is closed at the first error of a write, or of background work that is no damage.
func (e *Engine) Failed() <-chan struct{} { return e.working.Done() }

// Err returns that error, or nil.
func (e *Engine) Err() error { return context.Cause(e.working) }

// report notes an error of background work, and returns it explained. Damage ends only the compactions, so that
// what is in the buffers can still be flushed.
func (e *Engine) report(err error) error {
	if err = e.explain(err); errors.Is(err, values.ErrDamaged) {
		e.harm(err)
	} else if err != nil {
		e.fail(err)
	}
	return err
}

// faults counts the damaged places in the files. A nil one counts nothing.
type faults struct {
	mu    sync.Mutex // guards: known, count, grown
	known map[string]struct{}
	count uint64
	grown func() // may be nil
}

// note counts the damage at an offset, unless it is known.
func (f *faults) note(name string, offset int64) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	place := fmt.Sprint(name, "@", offset)
	if _, known := f.known[place]; !known && len(f.known) < faultsMax {
		f.known[place] = struct{}{}
		f.add()
	}
}

// renew counts damage that has cost a whole database, and forgets the places in that.
func (f *faults) renew() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.known = map[string]struct{}{}
	f.add()
}

func (f *faults) add() {
	if f.count++; f.grown != nil {
		f.grown()
	}
}

// explain returns an error of Pebble as the user should see it. Whatever does not come from the
// system means that the files are not as Pebble left them. So does a file that is missing or unreadable.
func (e *Engine) explain(err error) error {
	if err == nil {
		return nil
	} else if d, ok := errors.AsType[damage](err); ok {
		return d // without Pebble's wrappers, which a log would print with their stack
	} else if failure := e.Err(); errors.Is(err, failure) {
		return failure
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok && errno != syscall.EIO && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the values in %s cannot be read: %w", e.cfg.Dir, err)
	}
	return damaged(e.cfg.Dir, err)
}

// A damage is an ErrDamaged of one line. It does not wrap its cause, which Pebble would recognize.
type damage string

func (d damage) Error() string { return values.ErrDamaged.Error() + ": " + string(d) }
func (d damage) Unwrap() error { return values.ErrDamaged }

func damaged(path string, cause error) error {
	text, _, _ := strings.Cut(cause.Error(), "\n")
	if !strings.Contains(text, path) {
		text = path + ": " + text
	}
	return damage(text)
}
