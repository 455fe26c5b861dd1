package etcdclient

import (
	"context"
	"io"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/status"
)

// renewals is a stream that stays open between renewals, since opening one costs more than a renewal does.
// It has at most one request under way, and is used again only after that request's answer.
type renewals struct {
	ctx    context.Context
	cancel context.CancelFunc
	stream pb.Lease_LeaseKeepAliveClient // nil until the first renewal
}

// renew renews a lease at the endpoint, and reports whether it does not exist.
func (k checked) renew(ctx context.Context, lease int64) (gone bool, err error) {
	idle := &k.e.renewals
	for r := idle.Swap(nil); ; r = nil {
		reused := r != nil
		if !reused {
			r = &renewals{}
			r.ctx, r.cancel = context.WithCancel(k.c.ctx)
		}
		stop := context.AfterFunc(ctx, r.cancel)
		gone, err = r.renew(k, lease)
		if !stop() || err != nil || !idle.CompareAndSwap(nil, r) {
			r.cancel()
		}
		switch {
		case err != nil && ctx.Err() != nil:
			return false, status.FromContextError(ctx.Err()).Err()
		case err == nil || !reused: // a stream may have ended while it was idle
			return gone, err
		}
	}
}

func (r *renewals) renew(conn Conn, lease int64) (gone bool, err error) {
	if r.stream == nil {
		if r.stream, err = pb.NewLeaseClient(conn).LeaseKeepAlive(r.ctx); err != nil {
			return false, err
		}
	}
	if err := r.stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}); err != nil && err != io.EOF { // Recv has the cause of EOF
		return false, err
	}
	res, err := r.stream.Recv()
	return res.GetTTL() <= 0, err
}
