package etcdimport

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/lease/leasepb"

	"veche/internal/state/store"
)

// Verify returns an error unless a store answers as etcd would with the file: the same keys at
// the compacted revision, the same changes since, and the same leases, users and roles. It reads
// the file again, and uses only the store's reads. Values on disk are compared by length and hash.
func (f *File) Verify(ctx context.Context, st *store.Store) error {
	if want := max(f.revision, f.compacted, 1); st.Revision() != want || st.CompactRevision() != max(f.compacted, 0) {
		return fmt.Errorf("revisions %d to %d are not %d to %d", st.CompactRevision(), st.Revision(), max(f.compacted, 0), want)
	}
	return f.view(func(tx *bolt.Tx) error {
		if err := errors.Join(verifyLeases(tx, st), verifyAuth(tx, st.Auth())); err != nil {
			return err
		}
		v := verifier{st: st, compacted: st.CompactRevision(), older: map[string]bool{}}
		if err := f.eachRevision(ctx, tx, "verifying", v.revision); err != nil {
			return err
		}
		return v.finish()
	})
}

func verifyLeases(tx *bolt.Tx, st *store.Store) error {
	count := 0
	err := eachLease(tx, func(e *leasepb.Lease) error {
		count++
		if got, _, found := st.Lease(store.Lease(e.ID)); !found || got.TTL != max(e.TTL, store.LeaseTTLMin) {
			return fmt.Errorf("lease %x differs", e.ID)
		}
		return nil
	})
	if err == nil && count != st.LeaseCount() {
		err = fmt.Errorf("%d leases are not %d", st.LeaseCount(), count)
	}
	return err
}

// A verifier compares the history in a file with that of a store.
type verifier struct {
	st        *store.Store
	compacted store.Revision
	older     map[string]bool // the keys at the compacted revision, and whether the store has the same version
	changes   int             // that were compared
}

// revision compares one revision.
func (v *verifier) revision(at store.Revision, changes []store.Change) error {
	if at <= v.compacted {
		for _, c := range changes {
			if c.Deleted() {
				delete(v.older, string(c.KV.Key))
			} else {
				v.older[string(c.KV.Key)] = same(v.get(c.KV.Key, v.compacted), c.KV)
			}
		}
	}
	if at < v.compacted {
		return nil
	}
	var got []store.Change
	err := v.st.Changes(at, func(c store.Change) bool {
		if c.Revision == at {
			got = append(got, c)
		}
		return c.Revision == at
	})
	last := make(map[string]int, len(changes))
	for i, c := range changes {
		last[string(c.KV.Key)] = i
	}
	for i, c := range changes {
		switch {
		case last[string(c.KV.Key)] != i: // overwritten in the same revision
		case c.Deleted() && at > v.compacted && v.get(c.KV.Key, at-1) == nil: // put in the same revision
		case len(got) == 0 || !same(got[0].KV, c.KV):
			return fmt.Errorf("the key %q differs at revision %d", c.KV.Key, at)
		default:
			got = got[1:]
			v.changes++
		}
	}
	return err
}

// finish compares the keys at the compacted revision, and checks that the store has nothing else.
func (v *verifier) finish() error {
	for key, equal := range v.older {
		if !equal {
			return fmt.Errorf("the key %q differs at revision %d", key, v.compacted)
		}
	}
	if v.compacted > 0 {
		all, err := v.st.Range(&store.Range{Key: []byte{0}, End: []byte{0}, Revision: v.compacted, CountOnly: true})
		if err != nil || all.Count != int64(len(v.older)) {
			return fmt.Errorf("%d keys at revision %d are not %d", all.Count, v.compacted, len(v.older))
		}
	}
	count := 0
	if err := v.st.Changes(v.compacted, func(store.Change) bool { count++; return true }); err != nil || count != v.changes {
		return fmt.Errorf("%d changes are not %d", count, v.changes)
	}
	return nil
}

// get returns the version of a key at a revision, or nil.
func (v *verifier) get(key []byte, at store.Revision) *store.KeyValue {
	res, err := v.st.Range(&store.Range{Key: key, Revision: max(at, 1)})
	if err != nil || len(res.KVs) == 0 {
		return nil
	}
	return &res.KVs[0]
}

// same reports whether a version of the store, which may be nil, is one of the file.
func same(a, b *store.KeyValue) bool {
	return a != nil && bytes.Equal(a.Key, b.Key) && a.HasValue(b.Bytes()) &&
		a.CreateRevision == b.CreateRevision && a.ModRevision == b.ModRevision && a.Version == b.Version && a.Lease == b.Lease
}
