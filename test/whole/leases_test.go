package whole

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const sawRenewal = "a renewal"

// A lessee holds one lease after the other. It relies on each for the TTL from when it sent a grant or a renewal.
type lessee struct {
	*service
	id int64 // 0 without a lease
}

// step renews the lease, or abandons it for a new one. A failure promises nothing.
func (l *lessee) step(d *rand.Rand) {
	if n := pick(d, l.nodes...); l.id == 0 || oneIn(d, 20) {
		_ = l.grant(n)
	} else {
		_ = l.renew(n)
	}
}

func leaseKey(id int64) string { return fmt.Sprintf("app/lease/%x", id) }

func (l *lessee) grant(n node) error {
	ctx, cancel := l.request()
	defer cancel()
	sent := l.now()
	res, err := pb.NewLeaseClient(n.conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(ttl.Seconds())})
	if err != nil {
		return err
	}
	if _, err := pb.NewKVClient(n.conn).Put(ctx, &pb.PutRequest{Key: []byte(leaseKey(res.ID)), Lease: res.ID}); err != nil {
		return err
	}
	l.id = res.ID
	l.leases.promise(leaseKey(l.id), sent+time.Duration(res.TTL)*time.Second)
	return nil
}

func (l *lessee) renew(n node) error {
	ctx, cancel := l.request()
	defer cancel()
	stream, err := pb.NewLeaseClient(n.conn).LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	sent := l.now()
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: l.id}) // Recv has the error
	res, err := stream.Recv()
	if res.GetTTL() > 0 {
		l.leases.promise(leaseKey(l.id), sent+time.Duration(res.TTL)*time.Second)
		l.saw(sawRenewal)
	} else if err == nil {
		l.leases.ended(leaseKey(l.id))
		l.id = 0
	}
	return err
}

func (s *service) lookAtLeases(d *rand.Rand) { _ = s.surveyLeases(pick(d, s.nodes...)) } // some may last

func (s *service) awaitNoLeases(n node) {
	s.Await(func(context.Context) error { return s.surveyLeases(n) })
}

func (s *service) surveyLeases(n node) error {
	return s.leases.survey("", func() (names []string, err error) {
		res, err := s.list(n, "app/lease")
		for _, kv := range res.GetKvs() {
			names = append(names, string(kv.Key))
		}
		return names, err
	})
}
