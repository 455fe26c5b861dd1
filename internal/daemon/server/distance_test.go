package server_test

import (
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: a request waits only for the round trips that it needs, and not for those of other clients.
// Method: one request begins every 2 ms of virtual time.
func TestDistance_RequestsWaitForNoOthers(t *testing.T) {
	const trip = 20 * time.Millisecond
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		for _, m := range c.Members {
			m.Delay(trip/2, c.Others(m)...)
		}
		c.Pass(2 * time.Second)
		ctx, lease := c.Context(), c.Leader().Grant(time.Minute)
		for forwards, m := range []*testbed.Member{c.Leader(), c.Follower()} {
			kv, leases := pb.NewKVClient(m.Conn()), pb.NewLeaseClient(m.Conn())
			check := func(name string, trips int, request func() error) {
				for range 2 { // the first renewal is a command
					testenv.Check(c, request())
				}
				var all sync.WaitGroup
				for range 50 {
					all.Go(func() {
						began, floor := time.Now(), time.Duration(trips)*trip
						if err := request(); err != nil || time.Since(began) < floor || time.Since(began) > floor+trip/5 {
							c.Errorf("a %s at %s took %v, and needs %v: %v", name, m, time.Since(began), floor, err)
						}
					})
					c.Pass(trip / 10)
				}
				all.Wait()
			}
			check("put", 1+forwards, func() error { _, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("k")}); return err })
			check("get", 1, func() error { _, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("k")}); return err })
			check("renewal", 1, func() error {
				stream, err := leases.LeaseKeepAlive(ctx)
				if err == nil {
					_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}) // Recv returns the cause of an error
					_, err = stream.Recv()
				}
				return err
			})
		}
	})
}
