package server_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// Goal: etcd's Go client takes its watch and its writes away from a member that gets no entries. If it knows no other
// member, a watch that requires a leader ends.
func TestAway_GoClientMovesOn(t *testing.T) {
	testbed.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, stuck, ctx := c.Leader(), c.Follower(), clientv3.WithRequireLeader(soon(c))
		roaming := dial(c, stuck)
		moved, stayed := roaming.Watch(ctx, "k"), dial(c, stuck).Watch(ctx, "k")
		roaming.SetEndpoints(testbed.ClientAddrs(c.Members...)...)
		stuck.LoseLarge(1400, c.Others(stuck)...)
		leader.Put("k", strings.Repeat("x", 3000), 0)
		began := time.Now()
		if r := <-moved; len(r.Events) != 1 || time.Since(began) < time.Second || time.Since(began) > 5*time.Second {
			c.Errorf("the watch at all members has %d events and %v after %v", len(r.Events), r.Err(), time.Since(began))
		}
		if r := <-stayed; !errors.Is(r.Err(), rpctypes.ErrNoLeader) || time.Since(began) > 10*time.Second {
			c.Errorf("the watch at the stuck member has %v after %v", r.Err(), time.Since(began))
		}
		for range 6 { // it takes its endpoints in turn
			_, err := roaming.Put(ctx, "other", "v")
			testenv.Check(c, err)
		}
	})
}
