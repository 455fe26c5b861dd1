package etcdapi

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"

	"veche/internal/service"
	"veche/internal/state/store"
)

// electionService is etcd's Election service. The oldest key of an election leads, and its
// value is what the leader proclaims.
type electionService struct {
	v3electionpb.UnimplementedElectionServer
	s *Front
}

// Campaign waits until the client leads. The revision of its key is a fencing token: it is
// greater than that of each earlier leader.
func (e *electionService) Campaign(ctx context.Context, r *v3electionpb.CampaignRequest) (*v3electionpb.CampaignResponse, error) {
	c, err := e.s.cfg.Service.Acquire(ctx, r.GetName(), r.GetValue(), store.Lease(r.GetLease()), e.s.waiting)
	if err == service.ErrClaimLost {
		err = rpctypes.ErrGRPCLeaseNotFound
	}
	if err != nil {
		return nil, claimError(err)
	}
	return &v3electionpb.CampaignResponse{Header: fromHeader(c.Joined), Leader: &v3electionpb.LeaderKey{
		Name: r.GetName(), Key: c.Key, Rev: int64(c.Created), Lease: int64(c.Lease),
	}}, nil
}

// Proclaim replaces the value of a leader. Without a lease, the key keeps the one it has.
func (e *electionService) Proclaim(ctx context.Context, r *v3electionpb.ProclaimRequest) (*v3electionpb.ProclaimResponse, error) {
	l := r.GetLeader()
	succeeded, header, err := e.ifLeads(ctx, l, store.Op{Put: &store.Put{
		Key: l.GetKey(), Value: r.GetValue(), Lease: store.Lease(l.GetLease()), IgnoreLease: l.GetLease() == 0,
	}})
	if err != nil {
		return nil, err
	}
	if !succeeded {
		return nil, errNotElected
	}
	return &v3electionpb.ProclaimResponse{Header: header}, nil
}

// Resign deletes the key of a leader, unless it has lost it already.
func (e *electionService) Resign(ctx context.Context, r *v3electionpb.ResignRequest) (*v3electionpb.ResignResponse, error) {
	_, header, err := e.ifLeads(ctx, r.GetLeader(), store.Op{DeleteRange: &store.DeleteRange{Key: r.GetLeader().GetKey()}})
	if err != nil {
		return nil, err
	}
	return &v3electionpb.ResignResponse{Header: header}, nil
}

// ifLeads executes an operation if the key of a leader still exists.
func (e *electionService) ifLeads(ctx context.Context, l *v3electionpb.LeaderKey, op store.Op) (succeeded bool, header *pb.ResponseHeader, err error) {
	if l == nil {
		return false, nil, errLeaderKeyMissing
	}
	succeeded, h, err := e.s.cfg.Service.IfLeads(ctx, l.GetKey(), store.Revision(l.GetRev()), op)
	if err != nil {
		return false, nil, claimError(err)
	}
	return succeeded, fromHeader(h), nil
}

// Leader returns the key of the leader, with the value that it proclaims.
func (e *electionService) Leader(ctx context.Context, r *v3electionpb.LeaderRequest) (*v3electionpb.LeaderResponse, error) {
	l, err := e.s.cfg.Service.Leader(ctx, r.GetName())
	if err != nil {
		return nil, claimError(err)
	}
	if l.KV == nil {
		return nil, errNoneElected
	}
	return fromLeader(l), nil
}

// AwaitValues waits for the memory for values from disk and their copy in the answer.
func (u *usage) AwaitValues(ctx context.Context, bytes int64) error {
	return u.reserve(ctx, min(2*bytes+recordBytes, u.s.cfg.Memory.Large.Limit()))
}

// ReleaseValues releases the memory of AwaitValues.
func (u *usage) ReleaseValues() { u.takeRoom().Release() }

func fromLeader(l service.Leader) *v3electionpb.LeaderResponse {
	return &v3electionpb.LeaderResponse{Header: fromHeader(l.Header), Kv: fromKV(l.KV)}
}

// Observe sends each value that a leader proclaims, beginning with the present one. A client
// that reads slowly gets only newer ones.
func (e *electionService) Observe(r *v3electionpb.LeaderRequest, stream v3electionpb.Election_ObserveServer) error {
	if e.s.cfg.Service.Learner() {
		return rpctypes.ErrGRPCNotSupportedForLearner
	}
	ctx := stream.Context()
	err := e.s.cfg.Service.Observe(ctx, r.GetName(), func(l service.Leader) error {
		defer usageOf(ctx).ReleaseValues() // a small answer does not take it
		return stream.Send(fromLeader(l))
	})
	if ctx.Err() != nil {
		return e.s.streamEnded()
	}
	return clientError(err)
}
