package server_test

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/daemon/server"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/raft"
)

// awaitLevel waits until each member knows that all have a feature level.
func awaitLevel(c *testbed.Cluster, level raft.Level) {
	c.Helper()
	for _, m := range c.Members {
		c.Until("all have reported their level", func() bool {
			return !slices.ContainsFunc(m.Status().Members, func(other server.MemberReport) bool { return other.Level < int(level) })
		})
	}
}

// leaseAt grants a lease of an hour through a member, renews it once, and returns the client.
func leaseAt(c *testbed.Cluster, m *testbed.Member) (*clientv3.Client, clientv3.LeaseID) {
	c.Helper()
	client := dial(c, m)
	lease, err := client.Grant(c.Context(), 3600)
	testenv.Check(c, err)
	renewOnce(c, client, lease.ID)
	return client, lease.ID
}

func renewOnce(c *testbed.Cluster, client *clientv3.Client, id clientv3.LeaseID) {
	c.Helper()
	if res, err := client.KeepAliveOnce(c.Context(), id); err != nil || res.TTL != 3600 {
		c.Fatalf("the renewal returns %v, %v", res, err)
	}
}

// Goal: renewals at any member add no entries. Method: count the entries that 100 renewals add.
func TestLease_RenewalsStayOutOfTheLog(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		awaitLevel(c, raft.LevelRoom)
		for _, m := range c.Members {
			client, id := leaseAt(c, m)
			before := m.Status()
			for range 100 {
				renewOnce(c, client, id)
			}
			after := m.Status()
			if added := after.LastIndex - before.LastIndex; added > 10 || after.Floor < int(raft.LevelRoom) {
				c.Errorf("%s has added %d entries, and the floor is %d", m, added, after.Floor)
			}
		}
	})
}

// Goal: the only voter renews without an entry, and the lease lasts for a TTL from the last renewal.
// Method: renew for several TTLs, and then fall silent.
func TestLease_SoleVoterRenewsAtOnce(t *testing.T) {
	testbed.Virtual(t, 1, func(c *testbed.Cluster) {
		awaitLevel(c, raft.LevelRoom)
		m := c.Members[0]
		client := dial(c, m)
		lease, err := client.Grant(c.Context(), 4)
		testenv.Check(c, err)
		renew := func() {
			_, err := client.KeepAliveOnce(c.Context(), lease.ID)
			testenv.Check(c, err)
		}
		exists := func() bool {
			all, err := client.Leases(c.Context())
			testenv.Check(c, err)
			return len(all.Leases) == 1
		}
		renew()
		c.Pass(time.Second)
		before := m.Status().LastIndex
		for range 10 {
			c.Pass(time.Second)
			renew()
		}
		if added := m.Status().LastIndex - before; added > 2 {
			c.Errorf("the renewals have added %d entries", added)
		}
		if c.Pass(3900 * time.Millisecond); !exists() {
			c.Error("the lease has ended early")
		}
		if c.Pass(time.Second); exists() {
			c.Error("the lease has not ended")
		}
	})
}

// Goal: every member tells how long a kept lease has left, which only the leader knows, and asking renews
// nothing. Method: wait until each reports that 2 s have passed, and renew the lease again.
func TestLease_TimeToLiveOfAKeptOne(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		awaitLevel(c, raft.LevelRoom)
		client, id := leaseAt(c, c.Members[0])
		left := func(m *testbed.Member) int64 {
			res, err := pb.NewLeaseClient(m.Conn()).LeaseTimeToLive(c.Context(), &pb.LeaseTimeToLiveRequest{ID: int64(id)})
			testenv.Check(c, err)
			return res.TTL
		}
		c.Until("the lease has aged", func() bool { return max(left(c.Members[0]), left(c.Members[1]), left(c.Members[2])) == 3597 })
		before := c.Members[0].Status().LastIndex
		if renewOnce(c, client, id); c.Members[0].Status().LastIndex != before {
			c.Error("the lease is not kept, since its renewal has added an entry")
		}
		for _, m := range c.Members {
			if now := left(m); now < 3599 {
				c.Errorf("after a renewal, %s reports %d s", m, now)
			}
		}
	})
}

// Goal: leases end although the commands that end them exceed the limit for requests. Method: 100 kept leases
// fall silent together.
func TestLease_EndsWithASmallLimitForRequests(t *testing.T) {
	testbed.Options{Flags: []string{"--max-request-bytes=32"}}.Virtual(t, 1, func(c *testbed.Cluster) {
		client := dial(c, c.Members[0])
		var all sync.WaitGroup
		for range 100 {
			all.Go(func() {
				if lease, err := client.Grant(c.Context(), 2); err != nil {
					c.Error(err)
				} else if _, err := client.KeepAliveOnce(c.Context(), lease.ID); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
					c.Error(err)
				}
			})
		}
		all.Wait()
		if !testenv.Await(20*time.Second, 50*time.Millisecond, func() bool {
			left, err := client.Leases(c.Context())
			return err == nil && len(left.Leases) == 0
		}) {
			c.Error("the leases do not end")
		}
	})
}
