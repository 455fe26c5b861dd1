package store

import (
	"bytes"
	"iter"
	"slices"
	"sort"
)

// oldestChanges are the changes of the compacted revision, which a watch can still ask for. They are kept
// apart from the log once they are swept, since a delete must keep only its key then: Size does not count it.
type oldestChanges struct {
	at      Revision
	changes []keyChange
	sorted  bool // in order of keys

	// shared is nil, or has for each change how many bytes are cut from the start of its key. The first
	// key of its run of oldestRun changes has them.
	shared []uint32
}

// A keyChange is a Change without its revision. kv is nil for a delete.
type keyChange struct {
	key []byte
	kv  *KeyValue
}

func compareKeyChanges(a, b keyChange) int { return bytes.Compare(a.key, b.key) }

// newOldest keeps changes, and shortens the deleted keys that have a long prefix in common. Changes
// that are not sorted stay whole, since a snapshot would hold all their keys to sort them.
func newOldest(at Revision, changes []keyChange) oldestChanges {
	o := oldestChanges{at: at, changes: changes, sorted: slices.IsSortedFunc(changes, compareKeyChanges)}
	for i := range changes {
		c, first, n := &changes[i], changes[i-i%oldestRun].key, 0
		if !o.sorted || c.kv != nil || i%oldestRun == 0 || len(c.key) < sharedMin {
			continue
		}
		for n < len(first) && n < len(c.key) && first[n] == c.key[n] {
			n++
		}
		if n < sharedMin {
			continue
		}
		if o.shared == nil {
			o.shared = make([]uint32, len(changes))
		}
		o.shared[i], c.key = uint32(n), append([]byte(nil), c.key[n:]...)
	}
	return o
}

// key returns the whole key of change i.
func (o *oldestChanges) key(i int) []byte {
	if o.shared == nil || o.shared[i] == 0 {
		return o.changes[i].key
	}
	return slices.Concat(o.changes[i-i%oldestRun].key[:o.shared[i]], o.changes[i].key)
}

// appendKeyChanges appends some changes of the log.
func appendKeyChanges(dst []keyChange, changes []Change) []keyChange {
	dst = slices.Grow(dst, len(changes))
	for _, c := range changes {
		if dst = append(dst, keyChange{c.KV.Key, c.KV}); c.Deleted() {
			dst[len(dst)-1].kv = nil
		}
	}
	return dst
}

// deletedKeys returns the number of keys that were deleted at the compacted revision, and yields them in order.
func (l *changeLog) deletedKeys(compacted Revision) (int, iter.Seq[[]byte]) {
	o, n := &l.oldest, 0
	if !o.sorted || len(o.changes) == 0 {
		var deleted [][]byte
		l.ascend(compacted, func(c Change) bool {
			if c.Revision == compacted && c.Deleted() {
				deleted = append(deleted, c.KV.Key)
			}
			return c.Revision == compacted
		})
		sortKeys(deleted)
		return len(deleted), slices.Values(deleted)
	}
	for _, c := range o.changes {
		if c.kv == nil {
			n++
		}
	}
	return n, func(yield func([]byte) bool) {
		for i, c := range o.changes {
			if c.kv == nil && !yield(o.key(i)) {
				return
			}
		}
	}
}

// DeletedSize returns the length of the keys that were deleted at the compacted revision. Size does not count
// them, but snapshots have them until the next Compact. It takes as long as that revision has changes.
func (s *Store) DeletedSize() (size int64) {
	s.changes.ascend(s.compacted, func(c Change) bool {
		if c.Revision == s.compacted && c.Deleted() {
			size += int64(len(c.KV.Key))
		}
		return c.Revision == s.compacted
	})
	return size
}

// yieldIn yields the changes of a span, and returns false if yield does.
func (o *oldestChanges) yieldIn(in span, yield func(Change) bool) bool {
	i := 0
	if o.sorted {
		i = sort.Search(len(o.changes), func(i int) bool { return bytes.Compare(o.key(i), in.start) >= 0 })
	}
	for ; i < len(o.changes); i++ {
		c := keyChange{o.key(i), o.changes[i].kv}
		switch inside := in.contains(c.key); {
		case !inside && o.sorted:
			return true
		case inside && c.kv == nil && !yield(deletion(o.at, c.key)), inside && c.kv != nil && !yield(Change{o.at, c.kv}):
			return false
		}
	}
	return true
}
