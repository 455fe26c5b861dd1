package service

import (
	"context"
	"math"
	"slices"

	"veche/internal/state/store"
)

// RangesOf returns the ranges whose versions a transaction may return.
func RangesOf(t *store.Txn) (list []*store.Range) {
	for _, ops := range [2][]store.Op{t.Then, t.Else} {
		for _, op := range ops {
			if q := rangeOf(op); q != nil {
				list = append(list, q)
			} else if op.Txn != nil {
				list = append(list, RangesOf(op.Txn)...)
			}
		}
	}
	return list
}

// rangeOf returns a range that reads what an operation returns, or nil. It is nil for a transaction.
func rangeOf(op store.Op) *store.Range {
	switch {
	case op.DeleteRange != nil && op.DeleteRange.PrevKV:
		return &store.Range{Key: op.DeleteRange.Key, End: op.DeleteRange.End}
	case op.Put != nil && op.Put.PrevKV:
		return &store.Range{Key: op.Put.Key}
	}
	return op.Range
}

// Returns returns how many versions some ranges return at most on this member, or 0 if they are few. It
// leaves out the ranges that the client may not read, since a refusal for lack of memory would tell their size.
func (s *Service) Returns(ctx context.Context, ranges []*store.Range) (n int64) {
	if returnFew(ranges) {
		return 0
	}
	rights := s.Auth().Rights(actorOf(ctx))
	ranges = slices.DeleteFunc(slices.Clone(ranges), func(q *store.Range) bool { return rights.Read(q.Key, q.End) != nil })
	reach := func(st *store.Store) (versions int64) {
		for i := 0; i < len(ranges) && versions <= lockedReadMax; i++ {
			versions += max(st.Reach(ranges[i]), 1)
		}
		return versions
	}
	s.viewStore(reach, func(st *store.Store) { n = mostVersions(st, ranges) })
	return n
}

// returnFew reports whether some ranges return no more than uncountedVersions, whatever the store holds.
func returnFew(ranges []*store.Range) bool {
	left := int64(uncountedVersions)
	for _, q := range ranges {
		switch {
		case q.CountOnly:
		case len(q.End) == 0:
			left--
		case q.Limit <= 0 || q.Limit > left:
			return false
		default:
			left -= q.Limit
		}
	}
	return left >= 0
}

// mostVersions returns how many versions some ranges return at most.
func mostVersions(st *store.Store, ranges []*store.Range) (n int64) {
	for i, q := range ranges {
		if i >= rangesCountedMax && !q.CountOnly { // with a limit and no filter there is a quick estimate
			limit := int64(math.MaxInt32)
			if q.Limit > 0 {
				limit = min(limit, q.Limit)
			}
			q = &store.Range{Key: q.Key, End: q.End, Revision: q.Revision, Limit: limit}
		}
		n += st.Returns(q)
	}
	return n
}

// admitVersions returns an error if a request has no room for what its ranges return from a store. That
// may have grown since the request has reserved its room, as on a member that was behind.
func admitVersions(ctx context.Context, st *store.Store, ranges ...*store.Range) error {
	if returnFew(ranges) || len(ranges) == 1 && st.Reach(ranges[0]) <= uncountedVersions {
		return nil
	}
	return roomOf(ctx).AdmitVersions(mostVersions(st, ranges))
}

// Preview returns the size of the result of a writing transaction if this member executed it now, or
// nothing if it would fail. So a response that cannot be sent is refused before the write.
func (s *Service) Preview(ctx context.Context, t *store.Txn) (size ResultSize) {
	reads := readsOf(t)
	if turns := turnsOf(reads); turns > 0 && s.disk.InUse() {
		if s.awaitTurn(ctx, true, turns) != nil {
			return size
		}
		defer s.valueTurns.Release(turns)
	}
	defer s.disk.Hold().Release()
	s.viewStore(s.reachOf(reads), func(st *store.Store) {
		if st.Permit(&store.Command{Txn: t, Actor: actorOf(ctx)}) != nil {
			return
		}
		if res, err := st.ReadTxn(reads); err == nil {
			size = sizeOf(&store.Result{Txn: res})
		}
	})
	return size
}

// readsOf returns a transaction that reads what t returns, and writes nothing.
func readsOf(t *store.Txn) *store.Txn {
	branch := func(ops []store.Op) (reads []store.Op) {
		for _, op := range ops {
			if q := rangeOf(op); q != nil {
				reads = append(reads, store.Op{Range: q})
			} else if op.Txn != nil {
				reads = append(reads, store.Op{Txn: readsOf(op.Txn)})
			}
		}
		return reads
	}
	return &store.Txn{Compares: t.Compares, Then: branch(t.Then), Else: branch(t.Else), Large: true}
}
