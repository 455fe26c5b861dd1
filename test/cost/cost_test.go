//go:build !race

package cost

import (
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
)

// A cost is that of one request of a lone client, on three members. The allocations include those of the client and
// of the network in memory.
type cost struct{ allocations, messages, writes, syncs float64 }

// The least of several rounds counts, since work in the background only adds to it.
const rounds, perRound = 5, 100

// A count may exceed its limit by slack, which covers heartbeats, and messages that only sometimes share a write.
var slack = cost{allocations: 2, messages: 0.75, writes: 0.05, syncs: 0.05}

var requests = []struct {
	name                 string
	prepare              func(c *testbed.Cluster, m *testbed.Member) (request func() error)
	atLeader, atFollower cost
}{
	{"put", put, cost{229, 4, 6, 3}, cost{241, 7, 6, 3}},
	{"read", read, cost{208, 2, 0, 0}, cost{208, 2, 0, 0}},
	{"renewal", renew, cost{90, 2, 0, 0}, cost{89, 2, 0, 0}},
	{"ZooKeeper's set", set, cost{99, 4, 6, 3}, cost{111, 7, 6, 3}},
}

var key, value = []byte("k"), []byte(strings.Repeat("v", 256))

func put(c *testbed.Cluster, m *testbed.Member) func() error {
	kv, ctx, q := pb.NewKVClient(m.Conn()), c.Context(), &pb.PutRequest{Key: key, Value: value}
	return func() error { _, err := kv.Put(ctx, q); return err }
}

func read(c *testbed.Cluster, m *testbed.Member) func() error {
	m.Put(string(key), string(value), 0)
	kv, ctx, q := pb.NewKVClient(m.Conn()), c.Context(), &pb.RangeRequest{Key: key}
	return func() error { _, err := kv.Range(ctx, q); return err }
}

func renew(c *testbed.Cluster, m *testbed.Member) func() error {
	q := &pb.LeaseKeepAliveRequest{ID: m.Grant(time.Minute)}
	stream, err := pb.NewLeaseClient(m.Conn()).LeaseKeepAlive(c.Context())
	testenv.Check(c, err)
	return func() error {
		testenv.Check(c, stream.Send(q))
		res, err := stream.Recv()
		if err == nil && res.TTL <= 0 {
			c.Fatal("the lease is gone")
		}
		return err
	}
}

func set(c *testbed.Cluster, m *testbed.Member) func() error {
	session, path := m.ZooKeeper(30*time.Second), "/"+m.Name
	c.Cleanup(func() { session.Close() })
	do := func(q zkwire.Request) error {
		r, err := session.Do(q)
		if r.Code != zkwire.OK {
			c.Fatalf("the reply has the code %v", r.Code)
		}
		return err
	}
	testenv.Check(c, do(zkwire.Request{Op: zkwire.OpCreate, Path: path, ACL: zktest.Open}))
	return func() error {
		return do(zkwire.Request{Op: zkwire.OpSet, Path: path, Data: value, Number: zkwire.AnyVersion})
	}
}

func TestMain(m *testing.M) {
	testenv.Isolate()
	debug.SetGCPercent(-1) // a collection would empty the pools
	runtime.GOMAXPROCS(1)  // or the counts would depend on the machine
	m.Run()
}

// Goal: no count rises. One that has fallen is to be lowered in the table, so that it stays there.
func TestCost_NoCountRises(t *testing.T) {
	testbed.Options{ZooKeeper: true}.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		c.Pass(3 * time.Second) // the leader's own first writes
		for _, r := range requests {
			for k, m := range []*testbed.Member{leader, follower} {
				got, limit := measure(c, r.prepare(c, m)), []cost{r.atLeader, r.atFollower}[k]
				c.Logf("%s (at the leader: %v) costs %+v", r.name, m == leader, got)
				if !got.within(limit) || got.messages == 0 {
					c.Errorf("it may cost %+v", limit)
				}
			}
		}
	})
}

func measure(c *testbed.Cluster, request func() error) (least cost) {
	since := c.CountWork()
	for round := range rounds {
		var before, after runtime.MemStats
		since()
		runtime.ReadMemStats(&before)
		for range perRound {
			testenv.Check(c, request())
		}
		runtime.ReadMemStats(&after)
		w := since()
		got := cost{
			float64(after.Mallocs-before.Mallocs) / perRound,
			float64(w.Messages) / perRound, float64(w.Writes) / perRound, float64(w.Syncs) / perRound,
		}
		if round == 0 {
			least = got
		}
		least = cost{
			min(least.allocations, got.allocations),
			min(least.messages, got.messages), min(least.writes, got.writes), min(least.syncs, got.syncs),
		}
	}
	return least
}

func (c cost) within(limit cost) bool {
	return c.allocations <= limit.allocations+slack.allocations && c.messages <= limit.messages+slack.messages &&
		c.writes <= limit.writes+slack.writes && c.syncs <= limit.syncs+slack.syncs
}
