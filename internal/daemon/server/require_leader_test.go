package server

import (
	"context"
	"errors"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc/metadata"

	"veche/internal/dev/testenv"
)

func withLeader(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
}

func TestRequireLeader_NewRequestsAreRefused(t *testing.T) {
	withRig(t, func(c *Config) { c.LeaderWait = time.Hour }, func(t *testing.T, r *rig) {
		r.node.change(leaderless)
		ctx := withLeader(r.context())
		r.watch(ctx).expect(rpctypes.ErrGRPCNoLeader.Error())
		if _, err := r.kv.Range(ctx, &pb.RangeRequest{Key: []byte("a"), Serializable: true}); !errors.Is(err, rpctypes.ErrGRPCNoLeader) {
			t.Errorf("a serializable read ends in %v", err)
		}
		observe, err := v3electionpb.NewElectionClient(r.conn).Observe(ctx, &v3electionpb.LeaderRequest{Name: []byte("a")})
		if err == nil {
			_, err = observe.Recv()
		}
		if !errors.Is(err, rpctypes.ErrGRPCNoLeader) {
			t.Errorf("an observer ends in %v", err)
		}
	})
}

// After a second without a leader, a client that requires one is sent on with an error that ends no
// session. Any other is answered when the leader is back.
func TestRequireLeader_RenewalsGoElsewhere(t *testing.T) {
	withRig(t, func(c *Config) { c.LeaderWait, c.RequestTimeout = time.Hour, time.Hour }, func(t *testing.T, r *rig) {
		held := make(chan struct{})
		r.node.change(func(n *fakeNode) { leaderless(n); n.held = held })
		renew := func(ctx context.Context) pb.Lease_LeaseKeepAliveClient {
			stream, err := pb.NewLeaseClient(r.conn).LeaseKeepAlive(ctx)
			if err == nil {
				err = stream.Send(&pb.LeaseKeepAliveRequest{ID: 1})
			}
			testenv.Check(t, err)
			return stream
		}
		patient := renew(r.context())
		for range 2 {
			if _, err := renew(withLeader(r.context())).Recv(); !errors.Is(err, rpctypes.ErrGRPCLeaderChanged) {
				t.Errorf("a renewal that requires a leader ends in %v", err)
			}
		}
		r.node.change(func(n *fakeNode) { n.status.Leader = testMember })
		close(held)
		if _, err := patient.Recv(); err != nil {
			t.Errorf("another renewal ends in %v", err)
		}
	})
}
