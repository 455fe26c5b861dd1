package server_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: etcd's client keeps a lease over the death of the leader, and loses another one
// that it does not renew. Method: kill the leader of three, to which the client is
// connected as to the others.
func TestLease_OutlivesItsLeader(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader := c.Leader()
		cli, ctx := dial(c, c.Members...), soon(c)
		var leases []clientv3.LeaseID
		for i, ttl := range []int64{3, 3, 600} {
			g, err := cli.Grant(ctx, ttl)
			testenv.Check(c, err)
			leases = append(leases, g.ID)
			if _, err := cli.Put(ctx, fmt.Sprint("key", i), "", clientv3.WithLease(g.ID)); err != nil {
				c.Fatal(err)
			}
		}
		alive, err := cli.KeepAlive(ctx, leases[0])
		testenv.Check(c, err)
		<-alive
		leader.Kill()
		for gone := false; !gone; {
			if res := <-alive; res == nil {
				c.Fatal("the client has lost its lease")
			}
			res, err := cli.TimeToLive(ctx, leases[1])
			testenv.Check(c, err)
			gone = res.TTL == -1
		}
		all, err := cli.Get(ctx, "key", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err != nil || all.Count != 2 || string(all.Kvs[0].Key) != "key0" || string(all.Kvs[1].Key) != "key2" {
			c.Errorf("%v, %v", all, err)
		}
		list, err := cli.Leases(ctx)
		if err != nil || !slices.Equal(list.Leases, []clientv3.LeaseStatus{{ID: leases[0]}, {ID: leases[2]}}) {
			c.Errorf("%v, %v", list, err)
		}
		if _, err := cli.Revoke(ctx, leases[1]); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			c.Errorf("revoke a lease that has ended: %v", err)
		}
	})
}

// Goal: the first short lease raises the floor of a real cluster, and ends with its key, not before
// its time. Method: grant it through a follower, and watch the key.
func TestLease_ShortOneEndsInACluster(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		awaitLevel(c, 4)
		cli, ctx := dial(c, follower), soon(c)
		if floor := leader.Status().Floor; floor >= 4 {
			c.Fatalf("the floor is %d from the beginning", floor)
		}
		begin := time.Now()
		g, confirms, err := server.GrantMillis(ctx, pb.NewLeaseClient(cli.ActiveConnection()), 1, "500")
		if err != nil || confirms != "500" {
			c.Fatalf("%v, %q, %v", g, confirms, err)
		}
		put, err := cli.Put(ctx, "k", "", clientv3.WithLease(clientv3.LeaseID(g.ID)))
		testenv.Check(c, err)
		if res := <-cli.Watch(ctx, "k", clientv3.WithRev(put.Header.Revision+1)); len(res.Events) != 1 || res.Events[0].Type != clientv3.EventTypeDelete {
			c.Fatalf("%+v", res)
		}
		if took := time.Since(begin); took < 499*time.Millisecond || took > 700*time.Millisecond {
			c.Errorf("the lease ended after %v", took)
		}
		c.Until("the floor is 4", func() bool { return leader.Status().Floor == 4 })
	})
}
