package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	"veche/internal/values"
)

// Failed returns a channel that is closed at the first error of a write or of background work.
func (e *Engine) Failed() <-chan struct{} { return e.working.Done() }

// Err returns that error, or nil.
func (e *Engine) Err() error { return context.Cause(e.working) }

// explain returns an error of Pebble as the user should see it. Whatever does not come from the
// system means that the files are not as Pebble left them. So does a file that is missing or unreadable.
func (e *Engine) explain(err error) error {
	if err == nil || errors.Is(err, values.ErrDamaged) || errors.Is(err, e.Err()) {
		return err
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok && errno != syscall.EIO && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the values in %s cannot be read: %w", e.cfg.Dir, err)
	}
	return damaged(e.cfg.Dir, err)
}

// damaged returns an ErrDamaged of one line. It does not wrap cause, which Pebble would recognize.
func damaged(path string, cause error) error {
	text, _, _ := strings.Cut(cause.Error(), "\n")
	return fmt.Errorf("%w: %s: %s", values.ErrDamaged, path, text)
}
