package etcdapi

import (
	"context"
	"fmt"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"veche/internal/state/store"
)

// leaseService is etcd's Lease service.
type leaseService struct {
	pb.UnimplementedLeaseServer
	s *Front
}

// ttlMillisKey is the metadata with which a LeaseGrant asks for a time to live in
// milliseconds. The header of the answer has it too if that time was granted.
const ttlMillisKey = "veche-ttl-ms"

// keepKey is the metadata with which a LeaseGrant says that its client will renew the lease; see service.Service.Keep.
const keepKey = "veche-keep"

// ageKey is the metadata with which the answer to a LeaseGrant tells service.Grant.Age.
const ageKey = "veche-restored-ms"

// LeaseGrant creates a lease, and draws its id if the client has none.
func (l *leaseService) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	millis, err := ttlMillis(ctx, r.GetTTL())
	if err != nil {
		return nil, err
	}
	g, err := l.s.cfg.Service.Grant(ctx, store.Lease(r.GetID()), r.GetTTL(), millis)
	if err != nil {
		return nil, clientError(err)
	}
	if len(metadata.ValueFromIncomingContext(ctx, keepKey)) > 0 {
		l.s.cfg.Service.Keep(g.ID)
	}
	if g.Exact {
		// If this fails, the client has gone.
		_ = grpc.SetHeader(ctx, metadata.Pairs(ttlMillisKey, strconv.FormatInt(int64(millis), 10)))
	}
	if g.Successor {
		_ = grpc.SetHeader(ctx, metadata.Pairs(ageKey, strconv.FormatInt(g.Age.Milliseconds(), 10))) // as above
	}
	return &pb.LeaseGrantResponse{Header: fromHeader(g.Header), ID: int64(g.ID), TTL: g.TTL}, nil
}

// ttlMillis returns the time to live in the metadata of a LeaseGrant, or 0 if there is none. It
// must not exceed the request's seconds, which are granted instead by older members.
func ttlMillis(ctx context.Context, seconds int64) (store.Time, error) {
	values := metadata.ValueFromIncomingContext(ctx, ttlMillisKey)
	if len(values) == 0 {
		return 0, nil
	}
	n, err := strconv.ParseInt(values[0], 10, 64)
	var cause string
	switch {
	case len(values) > 1:
		cause = "is given more than once"
	case err != nil:
		cause = fmt.Sprintf("must be a whole number of milliseconds, not %.40q", values[0])
	case store.Time(n) < store.LeaseMillisMin:
		cause = fmt.Sprintf("must be at least %d, not %d", store.LeaseMillisMin, n)
	case (n-1)/1000 >= seconds:
		cause = fmt.Sprintf("of %d exceeds the request's TTL of %d s", n, seconds)
	default:
		return store.Time(n), nil
	}
	return 0, status.Errorf(codes.InvalidArgument, "veche: %s %s", ttlMillisKey, cause)
}

// LeaseRevoke ends a lease and deletes its keys.
func (l *leaseService) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	h, err := l.revoke(ctx, store.Lease(r.GetID()))
	if err != nil {
		return nil, clientError(err)
	}
	return &pb.LeaseRevokeResponse{Header: fromHeader(h)}, nil
}

// streamEnded returns the error of a stream whose context has ended: the server stops, or
// the client has gone and does not receive it.
func (s *Front) streamEnded() error {
	if s.cfg.Running.Err() != nil {
		return rpctypes.ErrGRPCStopped
	}
	return rpctypes.ErrGRPCCanceled
}

// LeaseTimeToLive returns how long a lease lasts unless it is renewed, in whole seconds,
// and its keys if requested. One that does not exist has the TTL -1.
func (l *leaseService) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	return answerInTurn(ctx, l.s, nil, func() (*pb.LeaseTimeToLiveResponse, error) {
		lease, err := l.s.cfg.Service.Lease(ctx, store.Lease(r.GetID()), r.GetKeys())
		if err != nil {
			return nil, err
		}
		res := &pb.LeaseTimeToLiveResponse{Header: l.s.header(lease.Revision, 0), ID: r.GetID(), TTL: -1, GrantedTTL: lease.TTL, Keys: lease.Keys}
		if lease.ID != 0 {
			res.TTL = int64(max(0, lease.Left-1) / 1000) // a second that has begun does not count
		}
		return res, l.s.addTerms(ctx, res)
	})
}

// LeaseLeases returns all leases, in the order in which they end.
func (l *leaseService) LeaseLeases(ctx context.Context, _ *pb.LeaseLeasesRequest) (*pb.LeaseLeasesResponse, error) {
	return answerInTurn(ctx, l.s, nil, func() (*pb.LeaseLeasesResponse, error) {
		res := &pb.LeaseLeasesResponse{}
		all, rev, err := l.s.cfg.Service.Leases(ctx)
		if err != nil {
			return nil, err
		}
		for _, lease := range all {
			res.Leases = append(res.Leases, &pb.LeaseStatus{ID: int64(lease.ID)})
		}
		res.Header = l.s.header(rev, 0)
		return res, nil
	})
}
