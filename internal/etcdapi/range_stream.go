package etcdapi

import (
	"bytes"
	"context"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/store"
)

// The requests that etcd's RangeStream does not serve. Its clients use Range instead.
var (
	errStreamSorted   = status.Error(codes.Unimplemented, "RangeStream does not support custom sort orders")
	errStreamFiltered = status.Error(codes.Unimplemented, "RangeStream does not support revision filters")
)

// RangeStream reads keys as Range does, and sends them in parts. All are of one revision: the
// requested one, or the newest when the request begins. The header, More and Count are in the last part.
func (k *kvService) RangeStream(r *pb.RangeRequest, stream pb.KV_RangeStreamServer) error {
	q := toRange(r)
	if err := q.Check(); err != nil {
		return clientError(err)
	}
	switch st := k.s.cfg.Service.State(); {
	case q.SortOrder == store.SortDescend || q.SortTarget != store.SortByKey:
		return errStreamSorted
	case q.MinMod != 0 || q.MaxMod != 0 || q.MinCreate != 0 || q.MaxCreate != 0:
		return errStreamFiltered
	case st.IsLearner(k.s.cfg.Self):
		return rpctypes.ErrGRPCNotSupportedForLearner
	}
	count := &store.Range{Key: q.Key, End: q.End, Revision: q.Revision, CountOnly: true}
	all, err := k.s.cfg.Service.Range(stream.Context(), count, r.GetSerializable())
	if err != nil {
		return clientError(err)
	}
	if q.Revision <= 0 {
		q.Revision = all.Revision
	}
	if q.Limit <= 0 {
		q.Limit = math.MaxInt64
	}
	for last := false; !last; {
		part := &pb.RangeResponse{}
		if !q.CountOnly {
			if part, err = k.readPart(stream.Context(), q); err != nil {
				return err
			}
		}
		if last = !part.More || q.Limit == 0; last {
			part.Header, part.Count = k.s.header(all.Revision, 0), all.Count
		} else {
			part.More = false
		}
		m, err := usageOf(stream.Context()).encode(stream.Context(), &pb.RangeStreamResponse{RangeResponse: part})
		if err != nil {
			return err
		}
		if err := stream.SendMsg(m); err != nil {
			return err
		}
	}
	return nil
}

// readPart reads the first keys of q, and removes them from it. More is set if there are
// more keys.
func (k *kvService) readPart(ctx context.Context, q *store.Range) (*pb.RangeResponse, error) {
	var part store.RangeResult
	size := 0
	err := k.s.cfg.Service.Scan(ctx, q, func(kv *store.KeyValue) bool {
		if part.More = q.Limit == 0 || size >= rangePiece; part.More {
			return false
		}
		out := *kv
		if q.KeysOnly {
			out.Value = nil
		}
		part.KVs = append(part.KVs, out)
		size += len(out.Key) + len(out.Value) + recordBytes
		q.Limit--
		return true
	})
	if n := len(part.KVs); n > 0 {
		q.Key = append(bytes.Clone(part.KVs[n-1].Key), 0)
	}
	return formatOf(ctx).fromRange(&part, nil), clientError(err)
}
