package watch

import (
	"errors"
	"fmt"

	"veche/host"
)

// ErrLoginEnded ends a stream whose token has ended, or that has none although authentication was
// enabled.
var ErrLoginEnded = errors.New("the stream needs a new login")

// ErrTooLarge cancels a watcher that accepts no fragments, at a revision which does not fit into one response.
var ErrTooLarge = errors.New("a revision has more events than this server can send in one response; " +
	"read the keys again and watch from there, or watch with fragments")

// The reasons for which a watch is refused, beside store.ErrCompacted.
var (
	ErrRange    = errors.New("no key can be in the range of the watch")
	ErrWatchers = fmt.Errorf("the memory for watchers is used up: %w", host.ErrOverloaded)
	ErrID       = errors.New("the stream has a watch with that id")
)
