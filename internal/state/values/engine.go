package values

import (
	"context"
	"errors"

	"veche/internal/state/store"
)

// An Engine is a map on disk. Its methods may be called in parallel. A crash may undo any change since
// the last Flush.
type Engine interface {
	// InUse reports whether anything was ever put.
	InUse() bool
	// Put keeps neither argument. It replaces what the id had.
	Put(id store.ValueID, value []byte) error
	// Get returns a value that never changes, ErrMissing or ErrSearching. The value may be damaged.
	Get(id store.ValueID) ([]byte, error)
	// IDs yields the ids that exist at the call, without reading their values. yield must not keep
	// them, and may call Drop. Its error ends the call.
	IDs(yield func(store.ValueID) error) error
	Drop(id store.ValueID) error
	Flush() error
	// Shrink begins to return the space of dropped values to the file system.
	Shrink(context.Context) error
}

var (
	// ErrMissing is the error for a value that the Engine does not have.
	ErrMissing = errors.New("a value is missing")
	// ErrSearching is the error for a value that the Engine may yet find in damaged files.
	ErrSearching = errors.New("the damaged files are still being searched")
	// ErrDamaged is wrapped by the errors for damage that cannot be repaired value by value.
	ErrDamaged = errors.New("the values on disk are damaged")
	// ErrClosed is the error of an Engine after its end.
	ErrClosed = errors.New("the values on disk are closed")
)
