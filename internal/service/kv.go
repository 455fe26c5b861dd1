package service

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"veche/host"
	"veche/internal/consensus/capacity"
	"veche/internal/state/store"
	"veche/raft"
)

// The requests in this file must have passed their Check. A front end does that first, since it
// reserves memory for the answer of a valid one.

// Range reads keys: linearizably, unless local is set.
func (s *Service) Range(ctx context.Context, q *store.Range, local bool) (res store.RangeResult, err error) {
	var hold requestHold
	defer hold.release()
	reach := rangeReach(q)
	if q.SortTarget == store.SortByValue && s.disk.InUse() {
		if err := s.awaitTurn(ctx, local, sortTurns); err != nil {
			return res, err
		}
		defer s.valueTurns.Release(sortTurns)
		reach, local = s.withValues(reach), true
	}
	err = s.readValues(ctx, &hold, local, reach, func(st *store.Store) (err error) {
		if err := rightsIn(ctx, st).Read(q.Key, q.End); err != nil {
			return err
		}
		if err := admitVersions(ctx, st, q); err != nil {
			return err
		}
		s.operations.ranges.Add(1)
		res, err = s.pages.read(st, q)
		return s.readError(err)
	})
	if err != nil {
		return res, err
	}
	return res, s.loadRead(ctx, &store.Result{Range: res})
}

// Scan yields the versions of a range at its revision, in order of keys, from this member if it has
// that revision. It ignores the other fields of the range, but loads no values if it has KeysOnly.
func (s *Service) Scan(ctx context.Context, q *store.Range, yield func(*store.KeyValue) bool) error {
	var hold requestHold
	defer hold.release()
	return s.readValues(ctx, &hold, true, s.withPast(q.Revision, rangeReach(q)), func(st *store.Store) error {
		if err := rightsIn(ctx, st).Read(q.Key, q.End); err != nil {
			return err
		}
		return s.scan(st, q, yield)
	})
}

// scan is Store.Scan, and loads the values unless q has KeysOnly.
func (s *Service) scan(st *store.Store, q *store.Range, yield func(*store.KeyValue) bool) (failed error) {
	err := st.Scan(q.Key, q.End, q.Revision, func(kv *store.KeyValue) bool {
		if !q.KeysOnly {
			kv, failed = s.loaded(kv)
		}
		return failed == nil && yield(kv)
	})
	return cmp.Or(err, failed)
}

func rangeReach(q *store.Range) func(*store.Store) int64 {
	return func(st *store.Store) int64 { return reachIn(st, q) }
}

// ReadTxn executes a transaction that cannot write, as Range reads. It is always Large, since
// no other member executes it.
func (s *Service) ReadTxn(ctx context.Context, t *store.Txn, local bool) (res store.TxnResult, err error) {
	if turns := turnsOf(t); turns > 0 && s.disk.InUse() {
		if err := s.awaitTurn(ctx, local, turns); err != nil {
			return res, err
		}
		defer s.valueTurns.Release(turns)
		local = true
	}
	var hold requestHold
	defer hold.release()
	err = s.readValues(ctx, &hold, local, s.reachOf(t), func(st *store.Store) (err error) {
		if err := st.Permit(&store.Command{Txn: t, Actor: actorOf(ctx)}); err != nil {
			return err
		}
		if err := admitVersions(ctx, st, RangesOf(t)...); err != nil {
			return err
		}
		res, err = st.ReadTxn(withLarge(*t, true))
		s.operations.count(&store.Result{Kind: store.KindTxn, Txn: res, Err: err}, 0)
		return s.readError(err)
	})
	if err != nil {
		return res, err
	}
	return res, s.loadRead(ctx, &store.Result{Txn: res})
}

// reachOf returns the reach of a transaction that does not write.
func (s *Service) reachOf(t *store.Txn) func(*store.Store) int64 {
	reach := func(st *store.Store) int64 { return txnReach(st, t) }
	if turnsOf(t) > 0 {
		return s.withValues(reach)
	}
	return reach
}

func withLarge(t store.Txn, large bool) *store.Txn {
	t.Large = large
	return &t
}

// Put sets a key.
func (s *Service) Put(ctx context.Context, p *store.Put) (*store.PutResult, Header, error) {
	if err := s.checkValues(ctx, store.Command{Put: p}); err != nil {
		return nil, Header{}, err
	}
	res, term, err := s.write(ctx, store.EncodePut(make([]byte, 0, len(p.Key)+len(p.Value)+32), p), s.growthOf(store.Command{Put: p}))
	if err != nil {
		return nil, Header{}, err
	}
	return &res.Put, s.Header(res.Put.Revision, term), nil
}

// DeleteRange deletes keys.
func (s *Service) DeleteRange(ctx context.Context, d *store.DeleteRange) (*store.DeleteResult, Header, error) {
	res, term, err := s.propose(ctx, store.EncodeDeleteRange(nil, d))
	if err != nil {
		return nil, Header{}, err
	}
	return &res.Delete, s.Header(res.Delete.Revision, term), nil
}

// Txn executes one of two lists of operations of a valid transaction as one revision.
//
// A Large transaction raises the floor of the cluster for good. So one that need not be Large for
// Check becomes so only after it was refused for its cost, which has changed nothing. While a member
// is too old, that refusal stands.
func (s *Service) Txn(ctx context.Context, t *store.Txn) (*store.TxnResult, Header, error) {
	if err := s.checkValues(ctx, store.Command{Txn: t}); err != nil {
		return nil, Header{}, err
	}
	growth := s.growthOf(store.Command{Txn: t})
	res, term, err := s.writeTxn(ctx, t, growth)
	if err == store.ErrTxnCost && !t.Large {
		res, term, err = s.writeTxn(ctx, withLarge(*t, true), growth)
	}
	if errors.Is(err, host.ErrLevel) {
		err = cmp.Or(withLarge(*t, false).Check(), store.ErrTxnCost)
	}
	if err != nil {
		return nil, Header{}, err
	}
	return &res.Txn, s.Header(res.Txn.Revision, term), nil
}

// writeTxn is write for a transaction. It refuses one whose cost every member would have to read from its history file.
func (s *Service) writeTxn(
	ctx context.Context, t *store.Txn, growth capacity.Growth,
) (*store.Result, raft.Term, error) {
	if t.Large && slices.ContainsFunc(RangesOf(t), (*store.Range).PicksByOldValue) {
		if err := s.checkSorts(ctx, t); err != nil {
			return nil, 0, err
		}
	}
	return s.write(ctx, store.EncodeTxn(nil, t), growth)
}

// checkSorts is Store.CheckSorts as a linearizable read, which may compare and sort values from disk.
func (s *Service) checkSorts(ctx context.Context, t *store.Txn) error {
	inTurn := s.disk.InUse()
	if inTurn {
		if err := s.awaitTurn(ctx, false, sortTurns); err != nil {
			return err
		}
		defer s.valueTurns.Release(sortTurns)
	}
	var hold requestHold
	defer hold.release()
	return s.readValues(ctx, &hold, inTurn, s.reachOf(readsOf(t)), func(st *store.Store) error {
		if denied := st.Permit(&store.Command{Txn: t, Actor: actorOf(ctx)}); denied != nil {
			return denied // the cost would tell the size of others' keys
		}
		return st.CheckSorts(t)
	})
}

// Compact discards the history up to a revision.
func (s *Service) Compact(ctx context.Context, c *store.Compact) (Header, error) {
	res, term, err := s.propose(ctx, store.EncodeCompact(nil, c))
	if err != nil {
		return Header{}, err
	}
	return s.Header(res.Compact.Revision, term), nil
}
