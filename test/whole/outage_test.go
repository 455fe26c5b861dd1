package whole

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

// outageMax is ten of the longest election timeouts. A majority must take a write within that time.
const outageMax = 3 * time.Second

// An outage is five servers with all clients, of which some are killed or cut off.
type outage struct {
	*service
	leader node
	rest   []node
	acked  []string // keys that are written only once
}

// duringOutage plays a scenario, and repairs everything. Then the clients' records must hold, each server
// must have all acknowledged keys and the same state, and each must stop without an error.
func duringOutage(t *testing.T, scenario func(*outage)) {
	testbed.Options{ZooKeeper: true}.Virtual(t, 0, func(c *testbed.Cluster) {
		o := &outage{service: newRun(c, 1).serve(features{servers: 5})}
		o.startClients()
		o.awaitMore(sawPut, sawEvent, sawRenewal, sawZooSet)
		at := slices.Index(o.machines, c.Leader())
		o.leader, o.rest = o.nodes[at], slices.Delete(slices.Clone(o.nodes), at, at+1)
		o.takeWrites(o.leader)
		scenario(o)
		c.Heal()
		c.StartAll()
		o.takeWrites(o.nodes...)
		o.finish()
		o.mustAgree()
		c.StopAll()
	})
}

// putOnce writes a new key at a server.
func (o *outage) putOnce(n node) error {
	ctx, cancel := o.request()
	defer cancel()
	key := fmt.Sprint("once/", o.history.clock.Add(1))
	_, err := pb.NewKVClient(n.conn).Put(ctx, &pb.PutRequest{Key: []byte(key), Value: []byte(key)})
	if err == nil {
		o.acked = append(o.acked, key)
	}
	return err
}

// takeWrites waits until each of some servers has acknowledged a write. The first must do so within outageMax.
func (o *outage) takeWrites(nodes ...node) {
	o.Helper()
	began := time.Now()
	for i, n := range nodes {
		o.Await(func(context.Context) error { return o.putOnce(n) })
		if took := time.Since(began); i == 0 && took > outageMax {
			o.violated("%s has taken a write only after %v", n, took)
		}
	}
}

func (o *outage) mustAgree() {
	o.Settle()
	var first uint32
	for i, n := range o.nodes {
		for _, key := range o.acked {
			n.MustHave(key, key)
		}
		res, err := pb.NewMaintenanceClient(n.root).HashKV(o.Context(), &pb.HashKVRequest{})
		o.must(err)
		if i == 0 {
			first = res.Hash
		} else if res.Hash != first {
			o.violated("%s has other keys than %s", n, o.nodes[0])
		}
	}
}

// awaitSuccessor waits until some servers write under another leader, and the old one knows that it is none.
func (o *outage) awaitSuccessor(among ...node) {
	o.Helper()
	o.takeWrites(among...)
	o.Leader(machinesOf(o.rest...)...)
	o.Until("the old leader steps down", func() bool { return o.leader.Status().Role != "leader" })
	o.Pass(time.Second)
}

func machinesOf(nodes ...node) (all []*testbed.Member) {
	for _, n := range nodes {
		all = append(all, n.Member)
	}
	return all
}

// Goal: three of five servers take writes, and two take none until a third is back.
func TestOutage_OfAMinorityAndThenAMajority(t *testing.T) {
	testenv.Long(t)
	duringOutage(t, func(o *outage) {
		o.rest[0].Kill()
		o.rest[1].Kill()
		o.takeWrites(o.leader, o.rest[2], o.rest[3])
		o.rest[2].Kill()
		for began := time.Now(); time.Since(began) < time.Second; o.Pass(50 * time.Millisecond) {
			for _, n := range []node{o.leader, o.rest[3]} {
				if o.putOnce(n) == nil {
					o.violated("%s has acknowledged a write with two of five", n)
				}
			}
		}
		o.rest[2].Start()
		o.takeWrites(o.leader, o.rest[2], o.rest[3])
	})
}

// Goal: the cluster loses nothing if all servers are killed at once, twice.
func TestOutage_OfAllServers(t *testing.T) {
	testenv.Long(t)
	duringOutage(t, func(o *outage) {
		for range 2 {
			restart := blackout(&o.group, nil)
			restart()
			o.takeWrites(o.nodes...)
		}
	})
}

// Goal: a leader that hears no other server is replaced, although they hear it.
func TestOutage_LeaderHearsNobody(t *testing.T) {
	testenv.Long(t)
	duringOutage(t, func(o *outage) {
		for _, n := range o.rest {
			n.CutTo(o.leader.Member)
		}
		o.awaitSuccessor(o.rest...)
	})
}

// Goal: a leader that no other server hears is replaced, although it hears them.
func TestOutage_LeaderIsHeardByNobody(t *testing.T) {
	testenv.Long(t)
	duringOutage(t, func(o *outage) {
		o.leader.CutTo(machinesOf(o.rest...)...)
		o.awaitSuccessor(o.rest...)
	})
}

// Goal: a leader that reaches only one server is replaced, although that one reaches all.
func TestOutage_LeaderReachesOneServer(t *testing.T) {
	testenv.Long(t)
	duringOutage(t, func(o *outage) {
		o.leader.Cut(machinesOf(o.rest[1:]...)...)
		o.awaitSuccessor(o.rest[1:]...)
	})
}

// Goal: writes go on while two pairs of servers reach each other only through the fifth.
func TestOutage_TwoHalvesAndABridge(t *testing.T) {
	testenv.Long(t)
	duringOutage(t, func(o *outage) {
		bridge, far := o.rest[1], machinesOf(o.rest[2:]...)
		o.leader.Cut(far...)
		o.rest[0].Cut(far...)
		o.takeWrites(bridge)
		o.Pass(2 * time.Second)
		o.takeWrites(bridge)
	})
}
