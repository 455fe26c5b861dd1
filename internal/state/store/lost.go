package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"sort"
	"strconv"

	"github.com/cespare/xxhash/v2"
)

// A large value is lost if the disks of all replicas have damaged it. A Loss records that in the replicated
// state. From there on, the commands that need the value fail on every replica, also on one that has a copy.
// The version keeps its place, size and hash, until it is overwritten or deleted and then compacted.
//
// Before a Loss, damage must not change what a command does:
//
//	the command                    if this replica cannot read the value
//	sorts by it                    Nothing changes, and the result has the error of the Values. The caller
//	                               repairs the value, and applies the command again. If there is no copy to
//	                               repair it with, the command is applied, and its reads are omitted.
//	compares it for equality       The same, but without a copy the hash decides.
//	compares it by order           The same, but without a copy a note decides, if there is one (order_notes.go).
//	keeps it (IgnoreValue)         The new version is stored as damaged, and is repaired like any other.

// A Loss marks values as lost, or as found again. It ignores those that the store does not have.
type Loss struct {
	Found bool
	IDs   []ValueID
}

var (
	// ErrLost is wrapped by a LostError.
	ErrLost = errors.New("is lost, since it is damaged on the disk of every member")
	// ErrNoCopy is wrapped by an error of the Values if no other replica can supply the value.
	ErrNoCopy = errors.New("no member has an intact copy")
)

// A LostError is the error of a request that needs a lost value.
type LostError struct{ ID ValueID }

func (e *LostError) Error() string {
	return e.ID.String() + " " + ErrLost.Error() + "; if it is the key's present value, put or delete the key; then compact the history"
}

func (e *LostError) Unwrap() error { return ErrLost }

// Key returns the key of the version.
func (id ValueID) Key() []byte { return id[8 : len(id)-idTail] }

// String names the value in a message. It shortens a long key.
func (id ValueID) String() string {
	key, rest := id.Key(), ""
	if len(key) > namedKeyMax {
		key, rest = key[:namedKeyMax], "..."
	}
	return "the value of key " + strconv.Quote(string(key)) + rest + " at revision " + strconv.FormatInt(int64(id.Revision()), 10)
}

// Placeholder is what Values hold in place of a value that they have not received. No id matches it.
const Placeholder = "?"

// LostValues is a set of lost values. It never changes, so any goroutine may use it. nil is the empty set.
type LostValues struct {
	ids map[string]struct{}
	sum uint64 // for the Digest
}

// Len returns the number of values.
func (l *LostValues) Len() int {
	if l == nil {
		return 0
	}
	return len(l.ids)
}

// Has reports whether a value is in the set.
func (l *LostValues) Has(id ValueID) (found bool) {
	if l != nil {
		_, found = l.ids[string(id)]
	}
	return found
}

// IDs returns the values in order of revisions.
func (l *LostValues) IDs() (ids []ValueID) {
	if l != nil {
		for id := range l.ids {
			ids = append(ids, ValueID(id))
		}
	}
	sort.Slice(ids, func(i, j int) bool { return bytes.Compare(ids[i], ids[j]) < 0 })
	return ids
}

// edit returns a copy that no other store shares.
func (l *LostValues) edit() *LostValues {
	if l == nil {
		return &LostValues{ids: map[string]struct{}{}}
	}
	return &LostValues{maps.Clone(l.ids), l.sum}
}

func (l *LostValues) set(id ValueID, lost bool) {
	switch had := l.Has(id); {
	case lost && !had:
		l.ids[string(id)] = struct{}{}
		l.sum += xxhash.Sum64(id)
	case had && !lost:
		delete(l.ids, string(id))
		l.sum -= xxhash.Sum64(id)
	}
}

// Lost returns the values that are lost now.
func (s *Store) Lost() *LostValues { return s.lost }

func (s *Store) setLost(l *LostValues) {
	if s.lost = l; l.Len() == 0 {
		s.lost = nil
	}
}

// lostError returns the error for a version whose value is lost, or nil.
func (s *Store) lostError(kv *KeyValue) error {
	if s.lost != nil && kv.large() > 0 {
		if id := kv.id(); s.lost.Has(id) {
			return &LostError{id}
		}
	}
	return nil
}

func (s *Store) applyLoss(c *Loss) CompactResult {
	l := s.lost.edit()
	for _, id := range c.IDs {
		l.set(id, !c.Found && s.VersionOf(id) != nil)
	}
	s.setLost(l)
	return CompactResult{Revision: s.revision}
}

// forgetLost removes the lost values whose versions a compaction has discarded.
func (s *Store) forgetLost() {
	if s.lost == nil {
		return
	}
	l := s.lost.edit()
	for id := range s.lost.ids {
		l.set(ValueID(id), s.VersionOf(ValueID(id)) != nil)
	}
	s.setLost(l)
}

// checkSort returns an error if a range within a transaction sorts by a value that cannot be read. Whether
// a value is lost counts on all replicas, but only one that needs the result reads the values.
func (s *Store) checkSort(r *Range, cost *txnCost) (lost error) {
	reads := s.applying && s.spill != nil && cost.room.left >= 0 && !s.sortsLater(r)
	if r.SortTarget != SortByValue || r.CountOnly || len(r.End) == 0 || s.lost == nil && !reads {
		return nil
	}
	q := r.selection(s.revision)
	s.scan(spanOf(r.Key, r.End), &q, false, func(kv *KeyValue) bool {
		if lost = s.lostError(kv); lost == nil && reads && cost.err == nil {
			if _, err := s.valueOf(kv); !errors.Is(err, ErrNoCopy) { // without a copy, the result is omitted
				cost.err = err
			}
		}
		return lost == nil
	})
	return lost
}

// EncodeLoss appends the command of a Loss to dst.
func EncodeLoss(dst []byte, l *Loss) []byte {
	dst = binary.AppendUvarint(appendFlags(append(dst, commandVersion, byte(KindLoss)), l.Found), uint64(len(l.IDs)))
	for _, id := range l.IDs {
		dst = appendBytes(dst, id)
	}
	return dst
}

func (d *decoder) loss() *Loss {
	l := &Loss{}
	d.flags(&l.Found)
	for n := d.count(idFixed+2, LossMax); n > 0 && !d.bad; n-- {
		if l.IDs = append(l.IDs, d.bytes()); !l.IDs[len(l.IDs)-1].Valid() {
			d.failInvalid()
		}
	}
	return l
}
