package etcdapi

import (
	"cmp"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"veche/internal/service"
	"veche/internal/state/store"
)

// The requests of store and of etcd differ only in names; their enumerations have the
// same numbers.

func toRange(r *pb.RangeRequest) *store.Range {
	return &store.Range{
		Key: r.GetKey(), End: r.GetRangeEnd(),
		Limit: r.GetLimit(), Revision: store.Revision(r.GetRevision()),
		SortOrder:  store.SortOrder(r.GetSortOrder()),
		SortTarget: store.SortTarget(r.GetSortTarget()),
		KeysOnly:   r.GetKeysOnly(), CountOnly: r.GetCountOnly(),
		MinMod: store.Revision(r.GetMinModRevision()), MaxMod: store.Revision(r.GetMaxModRevision()),
		MinCreate: store.Revision(r.GetMinCreateRevision()), MaxCreate: store.Revision(r.GetMaxCreateRevision()),
	}
}

func toPut(r *pb.PutRequest) *store.Put {
	return &store.Put{
		Key: r.GetKey(), Value: r.GetValue(), Lease: store.Lease(r.GetLease()),
		PrevKV: r.GetPrevKv(), IgnoreValue: r.GetIgnoreValue(), IgnoreLease: r.GetIgnoreLease(),
	}
}

func toDelete(r *pb.DeleteRangeRequest) *store.DeleteRange {
	return &store.DeleteRange{Key: r.GetKey(), End: r.GetRangeEnd(), PrevKV: r.GetPrevKv()}
}

// tooLong is a transaction that Check refuses with ErrTooManyOps, whether it is Large or not. It
// is not ReadOnly, since what it replaces may write.
var tooLong = func() *store.Txn {
	t := &store.Txn{Then: []store.Op{{Put: &store.Put{}}}}
	for range store.TxnDepthMax {
		t = &store.Txn{Then: []store.Op{{Txn: t}}}
	}
	return t
}()

// checkedTxn converts and checks a transaction. It is Large only if it must be.
func (s *Front) checkedTxn(r *pb.TxnRequest) (*store.Txn, error) {
	t := toTxn(r, cmp.Or(s.cfg.TxnOps, store.TxnOpsMax))
	err := t.Check()
	if t != tooLong && (err == store.ErrTooManyOps || err == store.ErrTxnCost) {
		t.Large = true
		err = t.Check()
	}
	return t, err
}

// toTxn converts a transaction each of whose lists may have opsMax items, and its inner ones
// as many as it leaves. One that is longer becomes tooLong: so Check finds the same error
// first as etcd.
func toTxn(r *pb.TxnRequest, opsMax int) *store.Txn {
	opsMax -= max(len(r.GetCompare()), len(r.GetSuccess()), len(r.GetFailure()))
	if opsMax < 0 {
		return tooLong
	}
	t := &store.Txn{Then: toOps(r.GetSuccess(), opsMax), Else: toOps(r.GetFailure(), opsMax)}
	if n := len(r.GetCompare()); n > 0 {
		t.Compares = make([]store.Compare, n)
	}
	for i, c := range r.GetCompare() {
		t.Compares[i] = toCompare(c)
	}
	return t
}

func toOps(from []*pb.RequestOp, opsMax int) []store.Op {
	if len(from) == 0 {
		return nil
	}
	ops := make([]store.Op, len(from))
	for i, o := range from {
		switch r := o.GetRequest().(type) { // anything else remains an empty operation, which Check refuses
		case *pb.RequestOp_RequestRange:
			ops[i].Range = toRange(r.RequestRange)
		case *pb.RequestOp_RequestPut:
			ops[i].Put = toPut(r.RequestPut)
		case *pb.RequestOp_RequestDeleteRange:
			ops[i].DeleteRange = toDelete(r.RequestDeleteRange)
		case *pb.RequestOp_RequestTxn:
			ops[i].Txn = toTxn(r.RequestTxn, opsMax)
		}
	}
	return ops
}

// toCompare converts a condition, with the value that belongs to its target. A value
// for another target is ignored, as in etcd.
func toCompare(c *pb.Compare) store.Compare {
	out := store.Compare{
		Key: c.GetKey(), End: c.GetRangeEnd(),
		Target: store.CompareTarget(c.GetTarget()), Result: store.CompareResult(c.GetResult()),
	}
	switch c.GetTarget() {
	case pb.Compare_VERSION:
		out.Number = c.GetVersion()
	case pb.Compare_CREATE:
		out.Number = c.GetCreateRevision()
	case pb.Compare_MOD:
		out.Number = c.GetModRevision()
	case pb.Compare_LEASE:
		out.Number = c.GetLease()
	case pb.Compare_VALUE:
		out.Value = c.GetValue()
	}
	return out
}

// serializable reports whether a transaction has reads, all of which are serializable,
// and no writes. etcd also treats one without operations so; here its compares are
// linearizable.
func serializable(r *pb.TxnRequest) bool {
	reads, content := countReads(r)
	return reads > 0 && content
}

func countReads(r *pb.TxnRequest) (reads int, content bool) {
	content = true
	for _, list := range [2][]*pb.RequestOp{r.GetSuccess(), r.GetFailure()} {
		for _, o := range list {
			switch r := o.GetRequest().(type) {
			case *pb.RequestOp_RequestRange:
				reads++
				content = content && r.RequestRange.GetSerializable()
			case *pb.RequestOp_RequestTxn:
				n, c := countReads(r.RequestTxn)
				reads, content = reads+n, content && c
			default:
				content = false
			}
		}
	}
	return reads, content
}

func fromHeader(h service.Header) *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: h.Cluster, MemberId: uint64(h.Member), Revision: int64(h.Revision), RaftTerm: uint64(h.Term)}
}

func fromKV(kv *store.KeyValue) *mvccpb.KeyValue {
	if kv == nil {
		return nil
	}
	return setKV(&mvccpb.KeyValue{}, kv)
}

func setKV(to *mvccpb.KeyValue, kv *store.KeyValue) *mvccpb.KeyValue {
	to.Key, to.Value = kv.Key, kv.Bytes()
	to.CreateRevision, to.ModRevision = int64(kv.CreateRevision), int64(kv.ModRevision)
	to.Version, to.Lease = kv.Version, int64(kv.Lease)
	return to
}

func fromKVs(kvs []store.KeyValue) []*mvccpb.KeyValue {
	if len(kvs) == 0 {
		return nil
	}
	out, all := make([]*mvccpb.KeyValue, len(kvs)), make([]mvccpb.KeyValue, len(kvs))
	for i := range kvs {
		out[i] = setKV(&all[i], &kvs[i])
	}
	return out
}

func (f kvFormat) fromRange(r *store.RangeResult, h *pb.ResponseHeader) *pb.RangeResponse {
	return f.setKVs(&pb.RangeResponse{Header: h, More: r.More, Count: r.Count}, r.KVs)
}

func fromPut(r *store.PutResult, h *pb.ResponseHeader) *pb.PutResponse {
	return &pb.PutResponse{Header: h, PrevKv: fromKV(r.Prev)}
}

func fromDelete(r *store.DeleteResult, h *pb.ResponseHeader) *pb.DeleteRangeResponse {
	return &pb.DeleteRangeResponse{Header: h, Deleted: r.Deleted, PrevKvs: fromKVs(r.Prevs)}
}

// fromTxn converts the result. The header of an operation has only the revision, that
// of an inner transaction nothing, as in etcd.
func (f kvFormat) fromTxn(r *store.TxnResult, h *pb.ResponseHeader) *pb.TxnResponse {
	out := &pb.TxnResponse{Header: h, Succeeded: r.Succeeded}
	if n := len(r.Responses); n > 0 {
		out.Responses = make([]*pb.ResponseOp, n)
	}
	for i := range r.Responses {
		out.Responses[i] = f.fromOp(&r.Responses[i])
	}
	return out
}

func (f kvFormat) fromOp(r *store.Result) *pb.ResponseOp {
	at := func(rev store.Revision) *pb.ResponseHeader { return &pb.ResponseHeader{Revision: int64(rev)} }
	switch r.Kind {
	case store.KindRange:
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: f.fromRange(&r.Range, at(r.Range.Revision))}}
	case store.KindPut:
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponsePut{ResponsePut: fromPut(&r.Put, at(r.Put.Revision))}}
	case store.KindDeleteRange:
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: fromDelete(&r.Delete, at(r.Delete.Revision))}}
	case store.KindTxn:
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseTxn{ResponseTxn: f.fromTxn(&r.Txn, at(r.Txn.Revision))}}
	}
	return &pb.ResponseOp{}
}
