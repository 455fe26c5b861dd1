package server

import (
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/dev/testenv"
)

// Goal: late requests of an earlier campaign do not affect the next one. Method: two campaigns with
// one lease, whose keys differ only in their revisions.
func TestElection_EarlierCampaignHasNoSay(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		r.grant(1)
		e, name := v3electionpb.NewElectionClient(r.conn), []byte("e")
		var first *v3electionpb.LeaderKey
		for _, value := range []string{"first", "second"} {
			won, err := e.Campaign(r.context(), &v3electionpb.CampaignRequest{Name: name, Lease: 1, Value: []byte(value)})
			testenv.Check(t, err)
			if first == nil {
				first = won.Leader
			}
			if _, err := e.Resign(r.context(), &v3electionpb.ResignRequest{Leader: first}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := e.Proclaim(r.context(), &v3electionpb.ProclaimRequest{Leader: first, Value: []byte("late")}); describeError(err) != describeError(status.Error(codes.Unknown, "election: not leader")) {
			t.Errorf("the earlier campaign proclaims: %v", err)
		}
		if res, err := e.Leader(r.context(), &v3electionpb.LeaderRequest{Name: name}); err != nil || string(res.Kv.Value) != "second" {
			t.Errorf("the leader is %v, %v", res, err)
		}
	})
}
