package server

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"veche/raft"
)

// Goal: a member that is to vote sends its clients to other members until it does, and never gives the
// final error of a learner. Method: each configuration that such a member may have, and requests of each kind.
func TestJoining_SendsClientsElsewhere(t *testing.T) {
	other := raft.Member{ID: 0xa2, PeerAddr: "127.0.0.1:2"}
	for name, members := range map[string][]raft.Member{
		"added as a voter":        {{ID: testMember, Promote: true}, other},
		"in the place of a voter": {{ID: testMember, PeerAddr: other.PeerAddr}, other},
		"before its own entry":    {other},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, nil, func(t *testing.T, r *rig) {
				r.node.change(func(n *fakeNode) {
					n.status.Role, n.status.Leader = raft.Follower, 0
					n.status.Config = raft.Configuration{Members: members, Voters: []raft.NodeID{other.ID}, Learners: []raft.NodeID{testMember}[:len(members)-1]}
				})
				ctx, key := r.context(), []byte("k")
				put := func(ctx context.Context) error { _, err := r.kv.Put(ctx, &pb.PutRequest{Key: key}); return err }
				_, get := r.kv.Range(ctx, &pb.RangeRequest{Key: key, Serializable: true})
				watches, err1 := pb.NewWatchClient(r.conn).Watch(metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader))
				renewals, err2 := pb.NewLeaseClient(r.conn).LeaseKeepAlive(ctx)
				_, err3 := pb.NewMaintenanceClient(r.conn).Status(ctx, &pb.StatusRequest{})
				if err := errors.Join(err1, err2, err3); err != nil {
					t.Fatal(err)
				}
				_, watch := watches.Recv()
				_, renew := renewals.Recv()
				for what, err := range map[string]error{"put": put(ctx), "local get": get, "watch": watch, "renewal": renew} {
					if status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "catching up") {
						t.Errorf("%s: %v", what, err)
					}
				}
				if err := put(metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataClientAPIVersionKey, "3.7")); rpctypes.ErrorDesc(err) != "there is no connection available" {
					t.Errorf("etcd's Go client would not repeat a put after %v", err)
				}
				if res, text := r.ask("POST", r.clientURL("/v3/kv/put"), `{"key":"YQ=="}`); res.StatusCode != http.StatusServiceUnavailable {
					t.Errorf("a put over HTTP: %d %s", res.StatusCode, text)
				}
				for page, want := range map[string]int{"/health": 503, "/health?serializable=true": 200, "/livez": 200, "/readyz": 503} {
					if res, text := r.ask("GET", r.clientURL(page), ""); res.StatusCode != want {
						t.Errorf("%s: %d %s", page, res.StatusCode, text)
					}
				}
				r.node.change(func(n *fakeNode) {
					n.status.Leader = other.ID
					n.status.Config.Voters, n.status.Config.Learners = []raft.NodeID{testMember, other.ID}, nil
				})
				if err := put(ctx); err != nil {
					t.Errorf("as a voter: %v", err)
				}
			})
		})
	}
}

// ambitious is a node that was started in order to vote.
type ambitious struct{ *fakeNode }

func (ambitious) MeansToVote() bool { return true }

// Goal: a learner that a command is about to promote ends no watch for good, and otherwise answers as a learner.
func TestJoining_LearnerThatMeansToVote(t *testing.T) {
	withRig(t, func(c *Config) { c.Node = ambitious{c.Node.(*fakeNode)} }, func(t *testing.T, r *rig) {
		r.node.change(func(n *fakeNode) {
			n.status.Role, n.status.Leader = raft.Follower, 0xa2
			n.status.Config.Voters, n.status.Config.Learners = []raft.NodeID{0xa2}, []raft.NodeID{testMember, 0xa3}
		})
		watches, err := pb.NewWatchClient(r.conn).Watch(r.context())
		if err == nil {
			_, err = watches.Recv()
		}
		_, put := r.kv.Put(r.context(), &pb.PutRequest{Key: []byte("k")})
		if status.Code(err) != codes.Unavailable || !errors.Is(put, rpctypes.ErrGRPCNotSupportedForLearner) {
			t.Errorf("a watch: %v; a put: %v", err, put)
		}
	})
}
