package bench

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/sys/sleep"
)

const listPrefix = "/list/"

var anySize = grpc.MaxCallRecvMsgSize(math.MaxInt32)

// makeList writes the list once, in scattered order, and pins its revision. After that it overwrites
// a tenth of the keys, and replaces a twentieth by new ones: so the list has the same size then and now.
func (s *shapeServer) makeList(ctx context.Context) (err error) {
	if s.pinned != 0 {
		return nil
	}
	key := func(i int) []byte { return shapeKey(listPrefix, int(int64(i)*shapeStride%int64(s.size))) }
	if s.pinned, err = s.write(ctx, s.size, func(i int) *pb.RequestOp { return putOp(key(i), 0) }); err != nil {
		return err
	}
	_, err = s.write(ctx, s.size/20*4, func(i int) *pb.RequestOp {
		switch i % 4 {
		case 0:
			return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key(i)}}}
		case 1:
			return putOp(append(key(i), '+'), 0)
		}
		return putOp(key(i), 0)
	})
	return err
}

// preparePages reads the list page by page, as Kubernetes does: all pages but the first are pinned.
func preparePages(pinned bool) func(context.Context, *shapeServer) (shapeWork, error) {
	return func(ctx context.Context, s *shapeServer) (shapeWork, error) {
		err := s.makeList(ctx)
		r, left := prefixRange(listPrefix), int64(s.size)
		if r.Limit = shapePage; pinned {
			r.Revision = s.pinned
		}
		return s.repeat(func(int) error {
			res, err := s.clients.kv(0).Range(ctx, r)
			if err := expect(err, "keys in its count", res.GetCount(), left); err != nil {
				return err
			}
			if r.Key, left = after(res), left-int64(len(res.Kvs)); !res.More {
				r.Key, left = []byte(listPrefix), int64(s.size)
			}
			return nil
		}), err
	}
}

// after returns the first key of the page after one that has keys.
func after(page *pb.RangeResponse) []byte { return append(page.Kvs[len(page.Kvs)-1].Key, 0) }

func countOnly(r *pb.RangeRequest) { r.CountOnly = true }
func keysOnly(r *pb.RangeRequest)  { r.KeysOnly, r.Limit = true, shapePage }
func lastKey(r *pb.RangeRequest)   { r.SortOrder, r.Limit = pb.RangeRequest_DESCEND, 1 }

func firstCreated(r *pb.RangeRequest) {
	r.SortTarget, r.SortOrder, r.Limit = pb.RangeRequest_CREATE, pb.RangeRequest_ASCEND, 1
}

func lastCreated(r *pb.RangeRequest) {
	r.SortTarget, r.SortOrder, r.Limit = pb.RangeRequest_CREATE, pb.RangeRequest_DESCEND, 1
}

// prepareRead repeats one read of the list, with options.
func prepareRead(options func(*pb.RangeRequest)) func(context.Context, *shapeServer) (shapeWork, error) {
	return func(ctx context.Context, s *shapeServer) (shapeWork, error) {
		r := prefixRange(listPrefix)
		options(r)
		return s.repeat(func(int) error {
			res, err := s.clients.kv(0).Range(ctx, r)
			return cmp.Or(expect(err, "keys in its count", res.GetCount(), int64(s.size)), expect(err, "keys", int64(len(res.GetKvs())), r.Limit))
		}), s.makeList(ctx)
	}
}

// prepareTxn puts a key, and reads one key of the list at a recent revision.
func prepareTxn(ctx context.Context, s *shapeServer) (shapeWork, error) {
	err := s.makeList(ctx)
	r := prefixRange(listPrefix)
	if r.Limit = 1; err == nil {
		r.Revision, err = s.revision(ctx)
	}
	t := &pb.TxnRequest{Success: []*pb.RequestOp{putOp([]byte("/txn"), 0), rangeOp(r)}}
	return s.repeat(func(int) error {
		res, err := s.clients.kv(0).Txn(ctx, t)
		if err != nil {
			return err
		}
		return expect(nil, "keys", len(res.Responses[1].GetResponseRange().GetKvs()), 1)
	}), err
}

// prepareHistory reads a few keys, which were written very often, one revision ago.
func prepareHistory(ctx context.Context, s *shapeServer) (_ shapeWork, err error) {
	const prefix = "/history/"
	r := prefixRange(prefix)
	r.Revision, err = s.write(ctx, s.size/2, func(i int) *pb.RequestOp { return putOp(shapeKey(prefix, i%shapeBatch), 0) })
	return s.repeat(func(int) error {
		res, err := s.clients.kv(0).Range(ctx, r)
		return expect(err, "keys", len(res.GetKvs()), shapeBatch)
	}), cmp.Or(err, s.clients.put(ctx, 0, shapeKey(prefix, 0), nil))
}

// prepareList reads the whole list in some way, while another connection puts a key again and again.
func prepareList(list func(context.Context, pb.KVClient) (keys int, err error)) func(context.Context, *shapeServer) (shapeWork, error) {
	return func(ctx context.Context, s *shapeServer) (shapeWork, error) {
		return func() (int, error) {
			listing, done := context.WithCancel(ctx)
			return s.size, atOnce(2, func(k int) (err error) {
				if k == 0 {
					defer done()
					keys, err := list(ctx, s.clients.kv(0))
					return expect(err, "keys", keys, s.size)
				}
				for more := true; more && err == nil; more = listing.Err() == nil {
					begin := time.Now()
					err = s.clients.put(ctx, 1, []byte("/meanwhile"), nil)
					s.longestPut = max(s.longestPut, time.Since(begin))
					sleep.For(listing, stallEvery)
				}
				return err
			})
		}, s.makeList(ctx)
	}
}

func listPaged(ctx context.Context, kv pb.KVClient) (keys int, err error) {
	r := prefixRange(listPrefix)
	for r.Limit = shapeLargePage; ; {
		res, err := kv.Range(ctx, r, anySize)
		if keys += len(res.GetKvs()); !res.GetMore() {
			return keys, err
		}
		r.Key, r.Revision = after(res), cmp.Or(r.Revision, res.Header.Revision)
	}
}

func listWhole(ctx context.Context, kv pb.KVClient) (int, error) {
	res, err := kv.Range(ctx, prefixRange(listPrefix), anySize)
	return len(res.GetKvs()), err
}

func listSorted(ctx context.Context, kv pb.KVClient) (int, error) {
	r := prefixRange(listPrefix)
	r.SortTarget, r.SortOrder = pb.RangeRequest_MOD, pb.RangeRequest_DESCEND
	res, err := kv.Range(ctx, r, anySize)
	return len(res.GetKvs()), err
}

func listInTxn(ctx context.Context, kv pb.KVClient) (int, error) {
	res, err := kv.Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{rangeOp(prefixRange(listPrefix))}}, anySize)
	if err != nil {
		return 0, err
	}
	return len(res.Responses[0].GetResponseRange().GetKvs()), nil
}

func listStream(ctx context.Context, kv pb.KVClient) (keys int, err error) {
	stream, err := kv.RangeStream(ctx, prefixRange(listPrefix), anySize)
	for err == nil {
		var part *pb.RangeStreamResponse
		part, err = stream.Recv()
		keys += len(part.GetRangeResponse().GetKvs())
	}
	if errors.Is(err, io.EOF) {
		return keys, nil
	}
	return keys, err
}

func prepareDelete(ctx context.Context, s *shapeServer) (shapeWork, error) {
	r := prefixRange(listPrefix)
	return func() (int, error) {
		res, err := s.clients.kv(0).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: r.Key, RangeEnd: r.RangeEnd})
		return s.size, expect(err, "deleted keys", res.GetDeleted(), int64(s.size))
	}, s.makeList(ctx)
}
