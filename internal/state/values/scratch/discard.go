package scratch

import (
	"errors"

	"veche/internal/state/store"
)

// None implements store.Values, and keeps nothing. A store with it has only the lengths and hashes of
// its large values.
type None struct{}

var errAbsent = errors.New("it refers to values that it does not contain")

// Put implements store.Values.
func (None) Put(store.ValueID, []byte) error { return nil }

// Get implements store.Values. It always fails.
func (None) Get(store.ValueID) ([]byte, error) { return nil, errAbsent }

// Flush implements store.Values.
func (None) Flush() error { return nil }
