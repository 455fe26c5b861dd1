package store

import (
	"errors"
	"slices"
)

// The reasons of a LoadError, besides ErrKeyEmpty and ErrLeaseNotFound.
var (
	errLoadOrder   = errors.New("its revision is out of order")
	errLoadDelete  = errors.New("it is deleted, but does not exist")
	errLoadVersion = errors.New("its version or create revision is impossible")
)

// A LoadError lists changes that a Loader refuses for one reason.
type LoadError struct {
	Changes []Change
	Reason  error
}

func (e *LoadError) Error() string { return e.Reason.Error() }

// A Loader builds a store from the history that another system has recorded, and keeps its
// revisions and versions. Add the revisions in order, and then call Finish.
type Loader struct {
	s         *Store
	compacted Revision
	last      Revision // that was added
}

// NewLoaderOnDisk returns a Loader for a store like that of NewOnDisk. Its history is compacted at a revision, or at -1
// if it is whole. Before that revision, changes that are invisible since may be present or absent.
// Add returns the errors of values unchanged.
func NewLoaderOnDisk(compacted Revision, values Values, budget int64) *Loader {
	return &Loader{s: NewOnDisk(values, budget), compacted: compacted}
}

// AddLease adds a lease. left is the time until it ends unless it is renewed, or 0 for its
// whole time to live.
func (l *Loader) AddLease(g LeaseGrant, left Time) error {
	ttl := g.millis()
	if _, err := l.s.applyGrant(g.ID, ttl); err != nil {
		return err
	}
	if left > 0 && left < ttl {
		l.s.setSession(session{id: g.ID, ttl: ttl, deadline: left})
	}
	return nil
}

// Add adds the changes of a revision. Of several changes of one key only the last remains, as
// in a transaction. The store keeps their versions, which must not change afterwards. After
// an error, which is a LoadError, the Loader must not be used.
func (l *Loader) Add(at Revision, changes []Change) error {
	if at <= l.last {
		return &LoadError{changes, errLoadOrder}
	}
	l.last, l.s.revision = at, at-1
	w := l.s.newWriter()
	changes, repeated := lastOfEach(changes)
	for _, c := range changes {
		kv, prev := c.KV, l.s.newest(c.KV.Key)
		switch {
		case len(kv.Key) == 0:
			return &LoadError{[]Change{c}, ErrKeyEmpty}
		case c.Deleted() && prev != nil:
			w.deleteRange(&DeleteRange{Key: kv.Key}, nil)
		case c.Deleted() && at == l.compacted: // watches still receive it
			w.changes = append(w.changes, deletion(at, kv.Key))
		case c.Deleted() && at > l.compacted && !repeated[string(kv.Key)]:
			return &LoadError{[]Change{c}, errLoadDelete}
		case c.Deleted(): // its version is compacted, or is of this revision
		case kv.CreateRevision < 1 || kv.CreateRevision > at || kv.Version < 1:
			return &LoadError{[]Change{c}, errLoadVersion}
		default:
			if prev != nil {
				kv.Key = prev.Key
				w.retire(prev, kv.CreateRevision == at)
			}
			w.insert(kv, prev)
		}
	}
	w.changed = true
	w.commit()
	return w.err
}

// lastOfEach returns the last change of each key, in order, and the keys that had several.
func lastOfEach(changes []Change) (kept []Change, repeated map[string]bool) {
	if len(changes) < 2 {
		return changes, nil
	}
	repeated = make(map[string]bool, len(changes))
	for _, c := range slices.Backward(changes) {
		_, seen := repeated[string(c.KV.Key)]
		if repeated[string(c.KV.Key)] = seen; !seen {
			kept = append(kept, c)
		}
	}
	slices.Reverse(kept)
	return kept, repeated
}

// Finish returns the store. It is at the last revision that was added, or at the compacted one
// if that is later. It returns a LoadError if keys belong to leases that were not added.
func (l *Loader) Finish() (*Store, error) {
	s := l.s
	var orphans []Change
	s.LeaseKeys(func(kv *KeyValue) bool {
		if !s.leaseExists(kv.Lease) {
			orphans = append(orphans, Change{kv.ModRevision, kv})
		}
		return true
	})
	if len(orphans) > 0 {
		return nil, &LoadError{orphans, ErrLeaseNotFound}
	}
	s.revision = max(s.revision, l.compacted)
	if l.compacted < 0 {
		return s, nil
	}
	_, err := s.applyCompact(&Compact{Revision: l.compacted})
	return s, err
}
