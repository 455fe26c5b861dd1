package service

import (
	"context"

	"veche/store"
)

// ReturnedBytes returns the size of the keys and values that the ranges and deletions of a writing
// transaction would return if this member executed it now, or 0 if it would fail. So an answer that
// cannot be sent is refused before the write.
func (s *Service) ReturnedBytes(ctx context.Context, t *store.Txn) (n int64) {
	reads := readsOf(t)
	defer s.disk.Hold().Release()
	s.viewStore(s.reachOf(reads), func(st *store.Store) {
		if st.Permit(&store.Command{Txn: t, Actor: actorOf(ctx)}) != nil {
			return
		}
		if res, err := st.ReadTxn(reads); err == nil {
			n = resultBytes(&res)
		}
	})
	return n
}

// readsOf returns a transaction that reads what t returns, and writes nothing.
func readsOf(t *store.Txn) *store.Txn {
	branch := func(ops []store.Op) (reads []store.Op) {
		for _, op := range ops {
			switch {
			case op.Range != nil:
				reads = append(reads, op)
			case op.DeleteRange != nil && op.DeleteRange.PrevKV:
				reads = append(reads, store.Op{Range: &store.Range{Key: op.DeleteRange.Key, End: op.DeleteRange.End}})
			case op.Txn != nil:
				reads = append(reads, store.Op{Txn: readsOf(op.Txn)})
			}
		}
		return reads
	}
	return &store.Txn{Compares: t.Compares, Then: branch(t.Then), Else: branch(t.Else), Large: true}
}

func resultBytes(res *store.TxnResult) (n int64) {
	for i := range res.Responses {
		r := &res.Responses[i]
		for k := range r.Range.KVs {
			n += int64(len(r.Range.KVs[k].Key) + r.Range.KVs[k].ValueSize())
		}
		n += resultBytes(&r.Txn)
	}
	return n
}
