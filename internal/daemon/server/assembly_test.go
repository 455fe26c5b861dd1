package server

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"veche/host"
	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/service"
	"veche/internal/sys/network"
	"veche/raft"
	"veche/transport"
	"veche/wal"
)

// Goal: a single member serves clients if a program assembles it from the public packages, and each part stops
// without an error. Method: a put, a get and a put that is too large.
func TestCluster_SingleMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on, began := memnet.Loopback(t), time.Now()
		port := network.Port{Listener: listenOn(t, on), Network: on}
		self := raft.Member{ID: testMember, Name: "n1", PeerAddr: port.Addr().String()}
		log, err := wal.Open(wal.OS(), t.TempDir()+"/data", wal.Identity{Member: self.ID, Name: self.Name}, wal.Options{SegmentBytes: 1 << 20, Random: rand.Uint64})
		testenv.Check(t, err)
		h, err := host.Start(host.Config{
			Raft: raft.Config{Self: self.ID, Initial: raft.Configuration{Members: []raft.Member{self}, Voters: []raft.NodeID{self.ID}}, Found: true},
			Log:  log, StateMachine: NewMachine(), Clock: func() time.Duration { return time.Since(began) },
			Network: func(r host.Receiver) (host.Network, error) {
				return transport.New(transport.Config{
					Self: self.ID, Boot: log.Boot(), Incarnation: log.Incarnation(),
					Listener: port, Advertise: self.PeerAddr, Receive: r.Receive, PeerDown: r.PeerDown, PeerDied: r.PeerDied,
				})
			},
		})
		testenv.Check(t, err)
		t.Cleanup(func() { testenv.Check(t, errors.Join(h.Stop(t.Context()), log.Close())) })
		r := newRigOn(t, on, func(c *Config) { c.Node = FromHost(h) })
		r.await("it leads", func() bool { s := h.Status(); return s.Leader != 0 && s.Standing == raft.Admitted })

		ctx := r.context()
		cli := EtcdClient(ctx, t, clientv3.Config{Endpoints: []string{r.clientURL("")}})
		_, err = cli.Put(ctx, "a", "1")
		testenv.Check(t, err)
		if res, err := cli.Get(ctx, "a"); err != nil || len(res.Kvs) != 1 {
			t.Errorf("get %v, %v", res, err)
		}
		if _, err := cli.Put(ctx, "big", strings.Repeat("x", DefaultRequestBytes)); !errors.Is(err, rpctypes.ErrRequestTooLarge) {
			t.Errorf("a large put: %v", err)
		}
		FromHost(h).View(func(sm host.StateMachine) {
			if _, ok := sm.(*Machine); !ok || service.StoreOf(sm).Keys() != 1 {
				t.Errorf("the machine is a %T with %d keys", sm, service.StoreOf(sm).Keys())
			}
		})
	})
}
