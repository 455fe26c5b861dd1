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
