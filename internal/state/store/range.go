package store

import "math"

// Range reads a range of keys. It returns the errors of Check, ErrFutureRevision or
// ErrCompacted; a range without keys is not an error.
func (s *Store) Range(r *Range) (RangeResult, error) {
	if err := r.Check(); err != nil {
		return RangeResult{}, err
	}
	return s.rangeAt(r, s.revision, -1)
}

// RangeCounted is Range for a caller that knows the Count, such as from the previous page of a list.
func (s *Store) RangeCounted(r *Range, count int64) (RangeResult, error) {
	if err := r.Check(); err != nil {
		return RangeResult{}, err
	}
	return s.rangeAt(r, s.revision, count)
}

// Scan yields the versions of a range at a revision, in order of keys. It returns
// ErrFutureRevision or ErrCompacted.
func (s *Store) Scan(key, end []byte, at Revision, yield func(*KeyValue) bool) error {
	in := spanOf(key, end)
	switch {
	case at > s.revision:
		return ErrFutureRevision
	case at < s.compacted:
		return ErrCompacted
	case in.one:
		if kv := s.versionAt(key, at); kv != nil {
			yield(kv)
		}
	default:
		q := allAt(at, s.revision)
		s.scan(in, &q, false, yield)
	}
	return nil
}

// Reach returns about how many versions a Range looks at in the worst case, in logarithmic
// time. It may differ between replicas.
func (s *Store) Reach(r *Range) int64 {
	switch in := spanOf(r.Key, r.End); {
	case in.one:
		return 1
	case r.Revision > 0 && r.Revision < s.revision:
		return s.present.count(in) + s.past.count(in)
	case r.CountOnly:
		return 1
	case r.searches():
		return s.present.count(in)
	default:
		return min(r.take(), s.present.count(in))
	}
}

// Returns returns how many versions a Range returns at most, without using memory for them.
func (s *Store) Returns(r *Range) (n int64) {
	in, q := spanOf(r.Key, r.End), allAt(s.revision, s.revision)
	if r.Revision > 0 && r.Revision < s.revision {
		q = allAt(r.Revision, s.revision)
	}
	switch {
	case r.CountOnly:
		return 0
	case in.one:
		return 1
	case r.filtered():
		q.filter(r)
		s.scan(in, &q, false, func(*KeyValue) bool { n++; return n < r.take()-1 })
		return n
	case r.limited():
		return min(r.Limit, s.Reach(r))
	}
	return s.count(in, q.at, q.now)
}

// rangeAt reads with head as the present revision: inside a transaction that has
// written, the trees are one revision ahead of s.revision. count is negative unless it is known.
func (s *Store) rangeAt(r *Range, head Revision, count int64) (RangeResult, error) {
	in, q := spanOf(r.Key, r.End), r.selection(head)
	switch {
	case q.at > head:
		return RangeResult{}, ErrFutureRevision
	case q.at < s.compacted:
		return RangeResult{}, ErrCompacted
	}
	res := RangeResult{Revision: head}
	if in.one {
		if kv := s.versionAt(r.Key, q.at); kv != nil {
			if res.Count = 1; !r.CountOnly && q.hasVersion(kv) {
				res.add(r, kv)
			}
		}
		return res, nil
	}
	if res.Count = count; count < 0 {
		res.Count = s.count(in, q.at, q.now)
	}
	if r.CountOnly || res.Count == 0 {
		return res, nil
	}
	switch most := min(res.Count, r.take()-1); {
	case !r.filtered():
		res.KVs = make([]KeyValue, 0, most)
	case most > rangeGrownMax:
		res.KVs = make([]KeyValue, 0, s.Returns(r))
	}
	if r.SortTarget == SortByKey {
		s.scan(in, &q, r.SortOrder == SortDescend, func(kv *KeyValue) bool { return res.add(r, kv) })
		return res, nil
	}
	kvs, err := s.sorted(in, &q, r)
	for _, kv := range kvs {
		res.add(r, kv)
	}
	return res, err
}

// selection returns the versions that a request selects if head is the present revision.
func (r *Range) selection(head Revision) selection {
	q := allAt(head, head)
	if r.Revision > 0 { // etcd treats a negative revision as the present, too
		q = allAt(r.Revision, head)
	}
	q.filter(r)
	return q
}

// add adds a version to the result of a request, and returns false if that is full.
func (res *RangeResult) add(r *Range, kv *KeyValue) bool {
	if res.More = r.limited() && int64(len(res.KVs)) == r.Limit; res.More {
		return false
	}
	if res.KVs = append(res.KVs, *kv); r.KeysOnly {
		res.KVs[len(res.KVs)-1].value = nil
	}
	return true
}

// sorted returns the versions of a request that sorts by something other than the key.
func (s *Store) sorted(in span, q *selection, r *Range) (kvs []*KeyValue, err error) {
	if r.SortTarget == SortByValue && (s.spill != nil || s.lost != nil) {
		return s.sortedByValue(in, q, r)
	}
	if r.searches() {
		return s.first(in, q, r, r.take()), nil
	}
	s.scan(in, q, false, func(kv *KeyValue) bool {
		kvs = append(kvs, kv)
		return int64(len(kvs)) < r.take()
	})
	r.sort(kvs)
	return kvs, nil
}

// take returns how many versions a result is made of: one more than the limit, to detect that
// there are more, or all of them.
func (r *Range) take() int64 {
	if r.limited() {
		return r.Limit + 1
	}
	return math.MaxInt64
}

func (r *Range) limited() bool { return r.Limit > 0 && r.Limit < math.MaxInt64 }

// searches reports whether the versions of a result may be anywhere in the range, and not just
// at one end.
//
// A sort target without a sort order is a quirk of etcd: the limit applies in order of
// keys, and only its result is sorted.
func (r *Range) searches() bool {
	return r.filtered() || r.SortOrder != SortNone && r.SortTarget != SortByKey
}

func (r *Range) filtered() bool {
	return r.MinMod != 0 || r.MaxMod != 0 || r.MinCreate != 0 || r.MaxCreate != 0
}
