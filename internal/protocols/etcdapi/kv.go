package etcdapi

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/service"
	"veche/internal/state/store"
	"veche/raft"
)

// kvService is etcd's KV service. It checks requests, reserves memory for
// their answers, and translates both.
type kvService struct {
	pb.UnimplementedKVServer
	s *Front
}

// Range reads keys: linearizably, unless the request is serializable.
func (k *kvService) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	q := toRange(r)
	if err := q.Check(); err != nil {
		return nil, clientError(err)
	}
	return answerInTurn(ctx, k.s, []*store.Range{q}, func() (*pb.RangeResponse, error) {
		res, err := k.s.cfg.Service.Range(ctx, q, r.GetSerializable())
		if err != nil {
			return nil, err
		}
		return formatOf(ctx).fromRange(&res, k.s.header(res.Revision, 0)), nil
	})
}

func (k *kvService) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	p := toPut(r)
	if err := p.Check(); err != nil {
		return nil, clientError(err)
	}
	usageOf(ctx).writing = ctx
	res, h, err := k.s.cfg.Service.Put(ctx, p)
	if err != nil {
		return nil, clientError(err)
	}
	return fromPut(res, fromHeader(h)), nil
}

// DeleteRange deletes keys.
func (k *kvService) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	d := toDelete(r)
	if err := d.Check(); err != nil {
		return nil, clientError(err)
	}
	if d.PrevKV {
		if err := k.s.reserveBeforeWrite(ctx, &store.Txn{Then: []store.Op{{DeleteRange: d}}}); err != nil {
			return nil, err
		}
	}
	res, h, err := k.s.cfg.Service.DeleteRange(ctx, d)
	if err != nil {
		return nil, clientError(err)
	}
	return fromDelete(res, fromHeader(h)), nil
}

// Txn executes one of two lists of operations as one revision. A transaction that
// cannot write is served as a read.
func (k *kvService) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	t, err := k.s.checkedTxn(r)
	if err != nil {
		return nil, clientError(err)
	}
	if t.ReadOnly() {
		return answerInTurn(ctx, k.s, service.RangesOf(t), func() (*pb.TxnResponse, error) {
			res, err := k.s.cfg.Service.ReadTxn(ctx, t, serializable(r))
			if err != nil {
				return nil, err
			}
			return formatOf(ctx).fromTxn(&res, k.s.header(res.Revision, 0)), nil
		})
	}
	if err := k.s.reserveBeforeWrite(ctx, t); err != nil {
		return nil, err
	}
	attachNotes(ctx, t)
	res, h, err := k.s.cfg.Service.Txn(ctx, t)
	if err != nil {
		return nil, clientError(err)
	}
	return formatOf(ctx).fromTxn(res, fromHeader(h)), nil
}

// fewRanges is the number of ranges of one key each, as locks have, whose answer is taken to be small.
const fewRanges = 4

// reserveBeforeWrite waits for room for the answer of a writing transaction that may return many keys.
// Others wait after the write; see AwaitResult.
func (s *Front) reserveBeforeWrite(ctx context.Context, t *store.Txn) error {
	u, read := usageOf(ctx), service.RangesOf(t)
	u.writing = ctx
	many := func(q *store.Range) bool { return len(q.End) > 0 && !q.CountOnly && q.Limit != 1 }
	if len(read) <= fewRanges && !slices.ContainsFunc(read, many) {
		return nil
	}
	if err := u.reserveLarge(ctx, s.cfg.Service.Returns(ctx, read)*recordBytes); err != nil { // for the preview
		return err
	}
	size := s.cfg.Service.Preview(ctx, t)
	if need := s.withLoaded(size.Versions*recordBytes+size.Bytes, size.OnDisk); need > bulkAnswer {
		return u.reserve(ctx, need)
	}
	return nil
}

// Compact discards the history up to a revision. It is complete when answered, so
// etcd's "physical" makes no difference.
func (k *kvService) Compact(ctx context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	c := &store.Compact{Revision: store.Revision(r.GetRevision())}
	h, err := k.s.cfg.Service.Compact(ctx, c)
	if err != nil {
		return nil, clientError(err)
	}
	return &pb.CompactionResponse{Header: fromHeader(h)}, nil
}

// header returns the header of an answer; term 0 means this member's current term.
func (s *Front) header(rev store.Revision, term raft.Term) *pb.ResponseHeader {
	return fromHeader(s.cfg.Service.Header(rev, term))
}
