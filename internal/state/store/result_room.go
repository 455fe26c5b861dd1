package store

import "math"

// A resultRoom limits the versions in the result of one command. The cost of a transaction does not
// suffice for that: it may be as high as the size of the store, which includes the values on disk.
//
// The room differs between replicas, so it must decide nothing but what the result holds.
type resultRoom struct {
	left    int64 // negative once the reads are omitted
	omitted bool
}

// anyResult has room for all versions, and noResult omits all reads.
var anyResult, noResult = resultRoom{left: math.MaxInt64}, resultRoom{left: -1}

// take takes room for some versions, and reports whether there was enough.
func (room *resultRoom) take(versions int64) bool {
	if room.left < versions {
		*room = resultRoom{left: -1, omitted: true}
		return false
	}
	room.left -= versions
	return true
}

// read is rangeAt for a range that was checked. It returns false if there is no room for the result.
func (room *resultRoom) read(s *Store, r *Range, head Revision) (_ RangeResult, ok bool, err error) {
	if !room.holds(s, r, head) {
		*room = resultRoom{left: -1, omitted: true}
		return RangeResult{}, false, nil
	}
	res, err := s.rangeAt(r, head, -1)
	return res, room.take(int64(len(res.KVs))), onlyOfValues(err)
}

// holds reports whether there is room for the result of a range.
func (room *resultRoom) holds(s *Store, r *Range, head Revision) bool {
	switch {
	case room.left < 0:
		return false
	case r.CountOnly, len(r.End) == 0, r.limited() && r.Limit <= room.left, int64(s.present.Len()+s.past.Len()) <= room.left:
		return true
	}
	n, q := int64(0), r.selection(head)
	s.scan(spanOf(r.Key, r.End), &q, false, func(*KeyValue) bool { n++; return n <= room.left })
	return n <= room.left
}

// onlyOfValues returns the error of a read that was checked, which only the Values can cause.
func onlyOfValues(err error) error {
	must(err != ErrCompacted && err != ErrFutureRevision, "a read inside a transaction failed after it was checked")
	return err
}
