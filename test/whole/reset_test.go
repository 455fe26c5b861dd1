package whole

import (
	"bytes"
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/rules/leases"
	"veche/internal/state/store"
)

// Goal: a short lease that is renewed on time at a follower outlasts resets between the members. Method: a reset
// loses each renewal on its way to the leader. With etcd's timing, a read times out only after the TTL.
func TestReset_EndsNoLease(t *testing.T) {
	timing := []string{"--election-timeout=1s-2s", "--heartbeat=100ms"}
	atFollower(t, timing, func(c *testbed.Cluster, follower *testbed.Member) {
		id := follower.Grant(ttl)
		follower.Put("k", "v", id)
		ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
		defer cancel()
		stream, err := pb.NewLeaseClient(follower.Conn()).LeaseKeepAlive(ctx)
		testenv.Check(c, err)
		renew := func() {
			sent := time.Now()
			testenv.Check(c, stream.Send(&pb.LeaseKeepAliveRequest{ID: id}))
			if res, err := stream.Recv(); res.GetTTL() <= 0 {
				c.Fatalf("a renewal has returned no TTL after %v: %v", time.Since(sent), err)
			}
			c.Pass(ttl/3 - time.Since(sent))
		}
		renew() // the first one goes through the log
		for range 10 {
			loseFirst(c, follower, leases.Renewal([]store.Lease{store.Lease(id)}), renew)
		}
		follower.MustHave("k", "v")
	})
}

// Goal: a large forwarded write that a reset has lost is applied once, and without the wait of 4 s for a slow link.
func TestReset_DelaysALargeWriteBriefly(t *testing.T) {
	atFollower(t, nil, func(c *testbed.Cluster, follower *testbed.Member) {
		kv, key, value := pb.NewKVClient(follower.Conn()), []byte("k"), strings.Repeat("x", 1<<20)
		loseFirst(c, follower, value[:100], func() {
			sent := time.Now()
			_, err := kv.Put(c.Context(), &pb.PutRequest{Key: key, Value: []byte(value)})
			if took := time.Since(sent); err != nil || took > time.Second {
				c.Errorf("the write took %v: %v", took, err)
			}
		})
		res, err := kv.Range(c.Context(), &pb.RangeRequest{Key: key, KeysOnly: true})
		if kvs := res.GetKvs(); len(kvs) != 1 || kvs[0].Version != 1 {
			c.Errorf("the store has %v: %v", kvs, err)
		}
		follower.MustHave("k", value)
	})
}

// atFollower runs a scenario on three servers. It fails after an election, which would also repeat what was lost.
func atFollower(t *testing.T, flags []string, scenario func(*testbed.Cluster, *testbed.Member)) {
	testbed.Options{Flags: flags}.Virtual(t, 3, func(c *testbed.Cluster) {
		c.Pass(3 * time.Second)
		term, m := c.Settle().Status().Term, c.Follower()
		scenario(c, m)
		if st := m.Status(); st.Term != term || st.Role != "follower" {
			c.Errorf("%s is a %s in term %d, want a follower in term %d", m, st.Role, st.Term, term)
		}
	})
}

// loseFirst calls f, and resets the first connection of m that carries part. It ends the test if none does.
func loseFirst(c *testbed.Cluster, m *testbed.Member, part string, f func()) {
	c.Helper()
	var lost atomic.Bool
	m.ResetAt(func(data []byte) bool { return bytes.Contains(data, []byte(part)) && !lost.Swap(true) }, c.Others(m)...)
	if f(); !lost.Load() {
		c.Fatalf("no connection has carried %q", part)
	}
}
