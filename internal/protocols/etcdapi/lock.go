package etcdapi

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/service"
	"veche/internal/service/auth"
	"veche/internal/service/listen"
	"veche/internal/state/store"
)

// lockService is etcd's Lock service.
type lockService struct {
	v3lockpb.UnimplementedLockServer
	s *Front
}

// Lock waits for a lock, and returns the key that exists while the client holds it. The
// revision in the header is a fencing token: it is greater than that of each earlier holder.
func (l *lockService) Lock(ctx context.Context, r *v3lockpb.LockRequest) (*v3lockpb.LockResponse, error) {
	c, err := l.s.cfg.Service.Acquire(ctx, r.GetName(), nil, store.Lease(r.GetLease()), l.s.waiting)
	if err == service.ErrClaimLost {
		return nil, errSessionExpired
	}
	if err != nil {
		return nil, claimError(err)
	}
	return &v3lockpb.LockResponse{Header: fromHeader(c.Held), Key: c.Key}, nil
}

// Unlock deletes the key that Lock has returned.
func (l *lockService) Unlock(ctx context.Context, r *v3lockpb.UnlockRequest) (*v3lockpb.UnlockResponse, error) {
	res, err := (&kvService{s: l.s}).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: r.GetKey()})
	if err != nil {
		return nil, claimError(err)
	}
	return &v3lockpb.UnlockResponse{Header: res.Header}, nil
}

// claimError returns the error of a lock or an election as etcd does: errors about the
// request have the code Unknown, since there they pass through a client.
func claimError(err error) error {
	if err == context.Canceled || err == context.DeadlineExceeded { // while it waited for others
		return status.FromContextError(err).Err()
	}
	err = clientError(err)
	if st := status.Convert(err); st.Code() == codes.InvalidArgument || st.Code() == codes.NotFound ||
		err == rpctypes.ErrGRPCPermissionDenied || err == rpctypes.ErrGRPCInvalidAuthToken {
		return status.Error(codes.Unknown, st.Message())
	}
	return err
}

// waiting counts a request that waits for other clients by itself, and its memory as that of a
// waiter, until done is called. So clients that wait keep out no other requests, nor the streams
// that keep leases alive. It ends the request if the client's token is removed meanwhile.
func (s *Front) waiting(ctx context.Context, stop func(error)) (done func(), err error) {
	u := usageOf(ctx)
	held := u.request.Bytes() + listen.StreamBytes
	if !s.cfg.Memory.Waiters.Reserve(held) {
		return nil, u.refuse(listen.LimitWaiters, tooMany(listen.LimitWaiters))
	}
	s.cfg.Load.Waiters.Add(1)
	u.request.Release()
	s.cfg.Load.Requests.Add(-1)
	stopChecks := s.cfg.Gate.WhileAllowed(ctx, u.from, func() { stop(auth.ErrWrongToken) })
	return func() {
		stopChecks()
		s.cfg.Load.Requests.Add(1)
		s.cfg.Memory.Waiters.Free(held)
		s.cfg.Load.Waiters.Add(-1)
	}, nil
}
