package etcdapi

import (
	"bytes"
	"context"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/state/store"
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
	switch {
	case q.SortOrder == store.SortDescend || q.SortTarget != store.SortByKey:
		return errStreamSorted
	case q.MinMod != 0 || q.MaxMod != 0 || q.MinCreate != 0 || q.MaxCreate != 0:
		return errStreamFiltered
	case k.s.cfg.Service.Learner():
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

// readPart reads the first keys of q, and removes them from it. More is set if there are more keys.
//
// If values must be loaded or there is no memory, it waits for memory without the part, and reads it again.
func (k *kvService) readPart(ctx context.Context, q *store.Range) (*pb.RangeResponse, error) {
	u := usageOf(ctx)
	part, size, onDisk, err := k.scanPart(ctx, q, false)
	if err != nil {
		return nil, err
	}
	need := min(size+onDisk, k.s.cfg.Memory.Large.Limit())
	if onDisk > 0 || !u.hasRoom(need) && !u.waitForRoom(noWait(), need) {
		exact, more := *q, part.More
		if more && len(part.KVs) > 0 { // so that the value after the part is not loaded
			exact.End = append(bytes.Clone(part.KVs[len(part.KVs)-1].Key), 0)
		}
		if err := u.reserve(ctx, need); err != nil {
			return nil, err
		}
		if part, _, _, err = k.scanPart(ctx, &exact, !q.KeysOnly); err != nil {
			return nil, err
		}
		part.More = more
	}
	if n := len(part.KVs); n > 0 {
		q.Key, q.Limit = append(bytes.Clone(part.KVs[n-1].Key), 0), q.Limit-int64(n)
	}
	return formatOf(ctx).fromRange(&part, nil), nil
}

// scanPart returns the first keys of q, their memory, and how much of that is values on disk.
func (k *kvService) scanPart(ctx context.Context, q *store.Range, load bool) (part store.RangeResult, size, onDisk int64, err error) {
	scan := *q
	scan.KeysOnly = !load
	err = k.s.cfg.Service.Scan(ctx, &scan, func(kv *store.KeyValue) bool {
		if part.More = int64(len(part.KVs)) == q.Limit || size >= rangePiece; part.More {
			return false
		}
		out := *kv
		if q.KeysOnly {
			out = out.WithValue(nil)
		}
		if out.OnDisk() {
			onDisk += int64(out.ValueSize())
		}
		part.KVs = append(part.KVs, out)
		size += int64(len(out.Key) + out.ValueSize() + recordBytes)
		return true
	})
	return part, size, onDisk, clientError(err)
}
