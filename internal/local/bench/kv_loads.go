package bench

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// A kvLoad is a kind of request whose cost has a row in the table.
type kvLoad struct {
	shape   string // the value of --shapes that selects it
	row     int
	rateRow int // 0 if it has none
	callers int
	// call returns what one caller does, or nil if the subject cannot do that.
	call func(*kvSubject) kvCall
}

// A kvCall makes count requests of a caller, which begin with the key from.
type kvCall func(ctx context.Context, caller, from, count int) error

// kvLoads are in the order in which they run. The first puts the keys that are read.
var kvLoads = []kvLoad{
	{"put", putCPU, putRate, kvCallers, func(s *kvSubject) kvCall { return s.put }},
	{"put", lonePutCPU, 0, 1, func(s *kvSubject) kvCall { return s.put }},
	{"read", readCPU, readRate, kvCallers, func(s *kvSubject) kvCall { return s.read }},
	{"read", loneReadCPU, 0, 1, func(s *kvSubject) kvCall { return s.read }},
	{"renew", leaderRenewalCPU, 0, 1, func(s *kvSubject) kvCall { return s.renewAtLeader }},
	{"renew", followerRenewalCPU, 0, 1, func(s *kvSubject) kvCall { return s.renewAtFollower }},
}

// each returns how many requests a caller makes in a turn, if one of many makes some.
func (l *kvLoad) each(some int) int {
	if l.callers == 1 {
		return some * kvLoneFactor
	}
	return some
}

// renewing grants a lease that only the result renews, on one stream and each time after the last answer.
func (c kvClients) renewing(ctx context.Context) (kvCall, error) {
	leases := pb.NewLeaseClient(c[0])
	lease, err := leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: shapeTTL})
	return func(ctx context.Context, _, _, count int) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := leases.LeaseKeepAlive(ctx)
		for ; err == nil && count > 0; count-- {
			err = renewOn(stream, lease.ID)
		}
		return err
	}, err
}

// renewOn renews a lease of shapeTTL.
func renewOn(stream pb.Lease_LeaseKeepAliveClient, id int64) error {
	if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: id}); err != nil {
		return err
	}
	res, err := stream.Recv()
	return expect(err, "seconds to live", res.GetTTL(), shapeTTL)
}

// addRenewals lets a subject renew leases at the leader of its cluster and at a follower, until ctx ends.
func (s *kvSubject) addRenewals(ctx context.Context, c *kvCluster) error {
	follower, err := dialKV(c.Context(ctx), c.Nodes[(c.leader+1)%len(c.Nodes)].Client)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, follower.close)
	if s.renewAtLeader, err = c.clients.renewing(ctx); err == nil {
		s.renewAtFollower, err = follower.renewing(ctx)
	}
	return err
}
