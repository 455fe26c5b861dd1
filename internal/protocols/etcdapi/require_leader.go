package etcdapi

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
)

// requiresLeader reports whether the client of ctx wants an error if there is no leader.
func requiresLeader(ctx context.Context) bool {
	v := metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey)
	return len(v) > 0 && v[0] == rpctypes.MetadataHasLeader
}

// whileLeader calls serve, which serves a stream until cancel is called. A stream that requires a
// leader is refused while there is none, and ends when there has been none for long.
//
// Renewals are refused only in the second case. etcd's Go client always requires a leader for
// them, and may end a session at the first "no leader".
//
// This member may be cut off from a leader. So any watch of etcd's Go client ends then as well, with an error after
// which the client resumes it unnoticed. If it requires a leader, the next member decides whether it goes on.
func (s *Front) whileLeader(ctx context.Context, method string, cancel func(), serve func() error) error {
	requires, resumes := requiresLeader(ctx), method == pb.Watch_Watch_FullMethodName && isGoClient(ctx)
	if !requires && !resumes {
		return serve()
	}
	_, lost := s.cfg.Service.LeaderLost()
	if requires && (method != pb.Lease_LeaseKeepAlive_FullMethodName || lost.Err() != nil) {
		if err := s.cfg.Service.RequireLeader(ctx); err != nil {
			return clientError(err)
		}
		_, lost = s.cfg.Service.LeaderLost()
	}
	if !requires && lost.Err() != nil { // it has come during the outage
		var end func()
		lost, end = context.WithTimeout(context.Background(), usageOf(ctx).watchStays())
		defer end()
	}
	stop := context.AfterFunc(lost, cancel)
	switch err := serve(); {
	case stop() || err == nil:
		return err
	case resumes:
		return referral{errCutOff}
	}
	return rpctypes.ErrGRPCNoLeader
}

var errCutOff = errors.New("this member knows no leader; ask another member")
