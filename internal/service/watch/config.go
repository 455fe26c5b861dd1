package watch

import (
	"context"
	"time"

	"veche/internal/state/store"
	"veche/internal/state/values"
)

// Config configures a Hub. Only Disk may be nil.
type Config struct {
	Store       Store
	Feed        *Feed        // of that store
	Disk        *values.Disk // has its large values
	Permissions Permissions
	Encoder     Encoder

	// Running ends when the server begins to stop.
	Running context.Context
	// Recovered returns the client's error for a panic.
	Recovered func(any) error
	// Progress is how often idle watchers learn the progress, if they want it.
	Progress time.Duration
	// Watchers is the memory for watchers. EventBytes limits the events in the queues of all.
	Watchers   Budget
	EventBytes int64
}

// A Store is the store of this member.
type Store interface {
	// Present calls f while no command is applied. It does not call f if the store is not whole.
	// f may call clone, for a store that it can read afterwards.
	Present(f func(st *store.Store, clone func() *store.Store))
	// View calls f with the store, or with a clone if reach says that f may look at many versions.
	View(reach func(*store.Store) int64, f func(*store.Store))
	// Loaded returns a version with its value: kv itself, or a copy. kv may be nil.
	Loaded(kv *store.KeyValue) (*store.KeyValue, error)
}

// Permissions are the users and roles of this member.
type Permissions interface {
	// FollowAuth returns them, and a context that ends when they change.
	FollowAuth() (*store.Auth, context.Context)
	// Permit checks the rights of an actor. It refuses only by the newest rights of the cluster.
	Permit(ctx context.Context, who store.Actor, check func(store.Rights) error) error
}

// An Encoder encodes what all watchers share.
type Encoder interface {
	EventEncoder
	// EncodeHeader returns what precedes the events up to a revision.
	EncodeHeader(store.Revision) []byte
}

// An EventEncoder encodes a change as watchers receive it. prev may be nil.
type EventEncoder interface {
	// EventSize returns the length of the event. Its values may be on disk.
	EventSize(c store.Change, prev *store.KeyValue) int
	// AppendEvent appends the event to b. It calls appendValue for the bytes of each value.
	AppendEvent(b []byte, c store.Change, prev *store.KeyValue, appendValue func(b, value []byte) []byte) []byte
}

// A Budget is memory that may run out.
type Budget interface {
	// Reserve holds bytes until Free. It returns false if there is no room.
	Reserve(bytes int64) bool
	Free(bytes int64)
}
