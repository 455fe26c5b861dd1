package store

import (
	"bytes"
	"slices"
	"sort"
)

// Check returns ErrKeyEmpty or ErrInvalidSortOption for an invalid Range.
func (r *Range) Check() error {
	switch {
	case len(r.Key) == 0:
		return ErrKeyEmpty
	case r.SortOrder < SortNone || r.SortOrder > SortDescend:
		return ErrInvalidSortOption
	case r.SortTarget < SortByKey || r.SortTarget > SortByValue:
		return ErrInvalidSortOption
	}
	return nil
}

// Check returns ErrKeyEmpty, ErrValueProvided or ErrLeaseProvided for an invalid Put.
func (p *Put) Check() error {
	switch {
	case len(p.Key) == 0:
		return ErrKeyEmpty
	case p.IgnoreValue && len(p.Value) != 0:
		return ErrValueProvided
	case p.IgnoreLease && p.Lease != 0:
		return ErrLeaseProvided
	}
	return nil
}

// Check returns ErrKeyEmpty if there is no key.
func (d *DeleteRange) Check() error {
	if len(d.Key) == 0 {
		return ErrKeyEmpty
	}
	return nil
}

// Check returns an error for an invalid Txn: ErrTooManyOps, ErrKeyNotFound for an Op
// without exactly one field or for a put that would keep a part of a version which the
// transaction deletes, ErrDuplicateKey, ErrTxnCost, or an error of its parts. Apply and
// ReadTxn check again.
func (t *Txn) Check() error {
	opsMax := TxnOpsMax
	if t.Large {
		opsMax = LargeTxnOpsMax
	}
	if err := t.checkShape(opsMax, TxnDepthMax); err != nil {
		return err
	}
	cost := &txnCost{left: TxnCostMax, large: t.Large}
	if _, err := writesOf(t.Then, cost); err != nil {
		return err
	}
	if _, err := writesOf(t.Else, cost); err != nil {
		return err
	}
	_, err := t.checkKept(nil)
	return err
}

// checkShape checks a Txn each of whose lists may have opsMax items. Its inner ones may
// have as many as it leaves.
func (t *Txn) checkShape(opsMax, depthMax int) error {
	ops := max(len(t.Compares), len(t.Then), len(t.Else))
	if ops > opsMax || depthMax == 0 {
		return ErrTooManyOps
	}
	for i := range t.Compares {
		if len(t.Compares[i].Key) == 0 {
			return ErrKeyEmpty
		}
	}
	for _, list := range [2][]Op{t.Then, t.Else} {
		for i := range list {
			if err := list[i].checkShape(opsMax-ops, depthMax-1); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o *Op) checkShape(opsMax, depthMax int) error {
	switch o.Kind() {
	case KindRange:
		return o.Range.Check()
	case KindPut:
		return o.Put.Check()
	case KindDeleteRange:
		return o.DeleteRange.Check()
	case KindTxn:
		return o.Txn.checkShape(opsMax, depthMax)
	default:
		return ErrKeyNotFound // etcd's answer to an empty operation
	}
}

// writes is what a list of operations and its inner transactions may write.
type writes struct {
	puts [][]byte // sorted
	dels []span   // sorted, without overlaps, single keys and open ones
	more [][]span // like dels, and not merged into them yet; each at most half as long as the one before
}

// writesOf returns what a list of operations may write, or ErrDuplicateKey if a key
// could be put twice, or be deleted by one operation and put by another. The two
// branches of an inner transaction exclude each other and may overlap. An inner
// transaction may delete what an earlier one puts, but not the other way round. A delete
// without end is left to checkKept: "delete all, then put" is allowed.
//
// Sorting the same keys at each level costs recordOverhead each.
func writesOf(ops []Op, cost *txnCost) (writes, error) {
	var all writes
	var puts [][]byte
	if cost.large { // the first sorting is no more than the request
		cost.add(-int64(len(ops)) * recordOverhead)
	}
	for i := range ops {
		switch o := &ops[i]; {
		case o.DeleteRange != nil:
			if in := closedSpan(o.DeleteRange.Key, o.DeleteRange.End); !in.open {
				all.dels = append(all.dels, in)
			}
		case o.Put != nil:
			puts = append(puts, o.Put.Key)
		}
	}
	all.dels = normalize(all.dels)
	for i := range ops {
		if ops[i].Txn == nil {
			continue
		}
		inner, err := ops[i].Txn.writes(cost)
		if err != nil {
			return writes{}, err
		}
		if slices.ContainsFunc(inner.puts, all.deletes) {
			return writes{}, ErrDuplicateKey
		}
		all.puts = append(all.puts, inner.puts...)
		if len(inner.dels) > 0 && !all.addDeletes(inner.dels, cost) {
			return writes{}, ErrTxnCost
		}
	}
	if len(all.more) > 0 {
		all.dels, all.more = normalize(append(all.dels, slices.Concat(all.more...)...)), nil
	}
	if slices.ContainsFunc(puts, all.deletes) {
		return writes{}, ErrDuplicateKey
	}
	all.puts = append(all.puts, puts...)
	if !cost.add(int64(len(all.puts)) * recordOverhead) {
		return writes{}, ErrTxnCost
	}
	if len(all.puts) > 1 {
		sortKeys(all.puts)
	}
	for i, key := range all.puts {
		if i > 0 && bytes.Equal(all.puts[i-1], key) {
			return writes{}, ErrDuplicateKey
		}
	}
	return all, nil
}

// writes returns what either branch of an inner transaction may write.
func (t *Txn) writes(cost *txnCost) (writes, error) {
	then, err := writesOf(t.Then, cost)
	if err != nil {
		return writes{}, err
	}
	other, err := writesOf(t.Else, cost)
	if err != nil {
		return writes{}, err
	}
	both := writes{puts: append(then.puts, other.puts...), dels: append(then.dels, other.dels...)}
	if len(then.puts) > 0 && len(other.puts) > 0 {
		sortKeys(both.puts)
		both.puts = slices.CompactFunc(both.puts, bytes.Equal)
	}
	return both, nil
}

// addDeletes adds the deletes of an inner transaction, and reports whether the cost is within
// its limit. A Large transaction merges lists of similar length, so that thousands of inner ones
// do not sort the same spans each.
func (w *writes) addDeletes(spans []span, cost *txnCost) bool {
	if !cost.large {
		w.dels = append(w.dels, spans...)
		within := cost.add(int64(len(w.dels)) * recordOverhead)
		w.dels = normalize(w.dels)
		return within
	}
	for n := len(w.more); n > 0 && len(w.more[n-1]) < 2*len(spans); n-- {
		spans, w.more = append(w.more[n-1], spans...), w.more[:n-1]
	}
	within := cost.add(int64(len(spans)) * recordOverhead)
	w.more = append(w.more, normalize(spans))
	return within
}

// deletes reports whether key is deleted.
func (w *writes) deletes(key []byte) bool {
	contain := func(spans []span) bool {
		// Only the last span that starts at or before key can contain it.
		i := sort.Search(len(spans), func(i int) bool { return bytes.Compare(spans[i].start, key) > 0 })
		return i > 0 && !spans[i-1].endsBefore(key)
	}
	return contain(w.dels) || slices.ContainsFunc(w.more, contain)
}

// checkKept returns ErrKeyNotFound if a put would keep the value or the lease of a key
// that the transaction has deleted before. Only deletes without end can do that, since
// writesOf refuses all others. They delete all keys from one on, or nothing if it is nil;
// checkKept takes this key and returns it as it is afterwards.
func (t *Txn) checkKept(from []byte) ([]byte, error) {
	after := from
	for _, list := range [2][]Op{t.Then, t.Else} {
		now := from
		for i := range list {
			var err error
			switch o := &list[i]; {
			case o.DeleteRange != nil && spanOf(o.DeleteRange.Key, o.DeleteRange.End).open:
				now = least(now, o.DeleteRange.Key)
			case o.Put != nil && (o.Put.IgnoreValue || o.Put.IgnoreLease) && now != nil && bytes.Compare(o.Put.Key, now) >= 0:
				err = ErrKeyNotFound
			case o.Txn != nil:
				now, err = o.Txn.checkKept(now)
			}
			if err != nil {
				return nil, err
			}
		}
		after = least(after, now)
	}
	return after, nil
}

// least returns the lesser of two keys, of which nil is the greatest.
func least(a, b []byte) []byte {
	if a == nil || b != nil && bytes.Compare(b, a) < 0 {
		return b
	}
	return a
}

// closedSpan is spanOf, except that a single key becomes a range of one.
func closedSpan(key, end []byte) span {
	s := spanOf(key, end)
	if s.one {
		s = span{start: key, end: append(bytes.Clone(key), 0)}
	}
	return s
}

// normalize sorts spans that have an end, and merges those that touch, in place.
func normalize(spans []span) []span {
	if len(spans) == 0 {
		return nil
	}
	spans = slices.DeleteFunc(spans, func(s span) bool { return s.empty() })
	sort.Slice(spans, func(i, j int) bool { return bytes.Compare(spans[i].start, spans[j].start) < 0 })
	out := spans[:0]
	for _, s := range spans {
		if n := len(out); n == 0 || bytes.Compare(s.start, out[n-1].end) > 0 {
			out = append(out, s)
		} else if bytes.Compare(s.end, out[n-1].end) > 0 {
			out[n-1].end = s.end
		}
	}
	return out
}
