package etcdimport

import (
	"context"
	"errors"
	"fmt"
	"strings"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"

	"veche/internal/protocols/etcdfile"
	"veche/internal/service/memory"
	"veche/internal/state/store"
	"veche/internal/state/values/scratch"
)

// keysNamed is how many of the keys that a store refuses are named.
const keysNamed = 100

// recordBytes is about what a version takes in the file besides its key and value.
const recordBytes = 64

// Load returns the data as a store. Most of its large values are in to.
func (f *File) Load(ctx context.Context, to store.Values) (st *store.Store, err error) {
	l := store.NewLoaderOnDisk(f.compacted, to, scratch.Budget)
	err = f.view(func(tx *bolt.Tx) error {
		err := eachLease(tx, func(e *leasepb.Lease) error {
			if err := l.AddLease(store.LeaseGrant{ID: store.Lease(e.ID), TTL: e.TTL}, store.Time(e.RemainingTTL*1000)); err != nil {
				return fmt.Errorf("the lease %x is refused: %w", e.ID, err)
			}
			return nil
		})
		if err == nil {
			err = f.eachRevision(ctx, tx, "reading", withinMemory(tx.Size(), l.Add))
		}
		if err == nil {
			st, err = l.Finish()
		}
		if err == nil {
			err = loadAuth(tx, st)
		}
		return err
	})
	if refused, ok := errors.AsType[*store.LoadError](err); ok {
		return nil, refusal(refused)
	}
	return st, err
}

// withinMemory returns add, but with an error before memory runs out. size is that of the file.
func withinMemory(size int64, add func(store.Revision, []store.Change) error) func(store.Revision, []store.Change) error {
	load := memory.Find().Begin()
	return func(at store.Revision, changes []store.Change) error {
		for _, c := range changes {
			bytes := len(c.KV.Key) + len(c.KV.Bytes()) + recordBytes
			if size -= int64(bytes); !load.Add(bytes) {
				return load.Err(max(size, 0))
			}
		}
		return add(at, changes)
	}
}

// refusal names the keys that a store refuses.
func refusal(e *store.LoadError) error {
	var keys strings.Builder
	for _, c := range e.Changes[:min(len(e.Changes), keysNamed)] {
		fmt.Fprintf(&keys, "\n  %q at revision %d", c.KV.Key, c.Revision)
		if c.KV.Lease != 0 {
			fmt.Fprintf(&keys, ", with the lease %x", c.KV.Lease)
		}
	}
	if errors.Is(e.Reason, store.ErrLeaseNotFound) {
		return fmt.Errorf("it lacks the leases of %d of its keys, which would never end. In etcd, delete them or put them without a lease, "+
			"and take another snapshot:%s", len(e.Changes), &keys)
	}
	return damaged("a key is refused, since %v:%s", e.Reason, &keys)
}

func eachLease(tx *bolt.Tx, use func(*leasepb.Lease) error) error {
	return each(tx, etcdfile.LeaseBucket, func(_, value []byte) error {
		var e leasepb.Lease
		if err := decode(value, &e); err != nil {
			return err
		}
		return use(&e)
	})
}

// eachRevision calls use for each revision that has records, in order. The list of changes is
// used again; their versions are not.
func (f *File) eachRevision(ctx context.Context, tx *bolt.Tx, step string, use func(store.Revision, []store.Change) error) error {
	var first, current store.Revision
	var changes []store.Change
	err := each(tx, etcdfile.KeyBucket, func(key, value []byte) error {
		at, kv, err := decodeChange(key, value)
		switch {
		case err != nil:
			return err
		case at == current:
		case !f.Hashed && len(kv.Key) > 0 && at > max(current, f.compacted, 1)+1: // nothing else would show the loss
			return damaged("revision %d is missing", at-1)
		case current == 0:
			first, current = at, at
		default:
			f.progress(step, int64(at-first), int64(f.revision-first))
			if err := errors.Join(use(current, changes), ctx.Err()); err != nil {
				return err
			}
			current, changes = at, changes[:0]
		}
		if len(kv.Key) > 0 { // a record without a key only advances the revision, as that of etcdutl's bump
			changes = append(changes, store.Change{Revision: at, KV: kv})
		}
		return nil
	})
	if err != nil || current == 0 {
		return err
	}
	return use(current, changes)
}

// decodeChange decodes a record of the history. The version of a delete has only its key.
func decodeChange(key, value []byte) (store.Revision, *store.KeyValue, error) {
	at, err := etcdfile.ParsePosition(key)
	if err != nil || at.Revision == 0 {
		return 0, nil, damaged("the history has a record at %.20x", key)
	}
	var kv mvccpb.KeyValue
	switch err := decode(value, &kv); {
	case err != nil:
		return 0, nil, fmt.Errorf("%w, at revision %d", err, at.Revision)
	case len(value) == 0 || at.Deleted && len(kv.Key) > 0:
		return at.Revision, &store.KeyValue{Key: kv.Key}, nil
	case len(kv.Key) == 0 || kv.ModRevision != int64(at.Revision):
		return 0, nil, damaged("revision %d has the key %q of revision %d", at.Revision, kv.Key, kv.ModRevision)
	case len(kv.Value) == 0:
		kv.Value = nil
	}
	version := store.KeyValue{Key: kv.Key, CreateRevision: store.Revision(kv.CreateRevision),
		ModRevision: at.Revision, Version: kv.Version, Lease: store.Lease(kv.Lease)}
	return at.Revision, new(version.WithValue(kv.Value)), nil
}
