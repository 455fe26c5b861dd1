package main

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/local/zktest"
	"veche/internal/state/zkwire"
	"veche/internal/sys/network"
)

const (
	tenantTTL        = 10 * time.Second
	tenantPutTimeout = 2 * time.Second
)

// A tenant knows all members, and begins at one. It keeps a lease, a ZooKeeper session and a watch, and writes.
type tenant struct {
	c       *testbed.Cluster
	ctx     context.Context
	home    int
	conns   []*grpc.ClientConn
	lost    atomic.Pointer[string] // what it has lost
	moved   atomic.Bool            // its watch has ended once
	watched atomic.Int64           // the revision of its latest event

	mu    sync.Mutex // guards: the rest
	wrote time.Time
	gap   time.Duration // the longest between two writes
}

func newTenant(c *testbed.Cluster, home int) *tenant {
	ctx, cancel := context.WithCancel(c.Context())
	x, m := &tenant{c: c, ctx: ctx, home: home, wrote: time.Now()}, c.Members[home]
	for _, m := range c.Members {
		x.conns = append(x.conns, m.Conn())
	}
	var all sync.WaitGroup
	c.Cleanup(func() { cancel(); all.Wait() })
	renewals, session := x.keepLease(m), m.ZooKeeper(tenantTTL)
	all.Go(func() {
		for range renewals {
		}
		x.lost.Store(new("its lease"))
	})
	all.Go(func() { x.keepSession(session) })
	all.Go(x.watch)
	all.Go(x.write)
	return x
}

// rests reports whether the test still runs after some time.
func (x *tenant) rests(d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-x.ctx.Done():
	}
	return x.ctx.Err() == nil
}

// keepLease uses etcd's own client, which learns of the other members once its stream is open.
func (x *tenant) keepLease(m *testbed.Member) <-chan *clientv3.LeaseKeepAliveResponse {
	dial := grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		return network.DialOf(x.ctx)(ctx, "tcp", addr)
	})
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{m.ClientAddr()}, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{dial}})
	testenv.Check(x.c, err)
	x.c.Cleanup(func() { _ = client.Close() })
	renewals, err := client.KeepAlive(x.ctx, clientv3.LeaseID(m.Grant(tenantTTL)))
	testenv.Check(x.c, err)
	<-renewals
	client.SetEndpoints(testbed.ClientAddrs(x.c.Members...)...)
	return renewals
}

// keepSession has the timing of ZooKeeper's Java client: it pings after a third of the timeout, leaves after two
// thirds of silence, and rests for up to a second before it tries the next member.
func (x *tenant) keepSession(session *zktest.Client) {
	hello := session.Hello
	for at := x.home + 1; x.ctx.Err() == nil; at++ {
		for session != nil {
			_ = session.SetDeadline(time.Now().Add(tenantTTL * 2 / 3))
			ping := time.AfterFunc(tenantTTL/3, func(to *zktest.Client) func() {
				return func() { _, _ = to.Send(zkwire.Request{Op: zkwire.OpPing}) }
			}(session))
			if _, err := session.Receive(); err != nil || x.ctx.Err() != nil {
				session.Close()
				session = nil
			}
			ping.Stop()
		}
		x.rests(time.Second)
		if conn, err := network.Dial(x.ctx, "tcp", x.c.Members[at%len(x.conns)].ZooKeeperAddr()); err == nil {
			_ = conn.SetDeadline(time.Now().Add(tenantTTL / 3))
			if session, err = zktest.Greet(conn, hello); err == zktest.ErrExpired {
				x.lost.Store(new("its session"))
			}
		}
	}
}

// watch requires a leader, as those of Kubernetes do. It leaves a member only if that ends the stream.
func (x *tenant) watch() {
	for at := x.home; x.rests(100 * time.Millisecond); at++ {
		stream, err := pb.NewWatchClient(x.conns[at%len(x.conns)]).Watch(clientv3.WithRequireLeader(x.ctx))
		if err == nil {
			err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}})
		}
		for err == nil {
			var res *pb.WatchResponse
			if res, err = stream.Recv(); len(res.GetEvents()) > 0 {
				x.watched.Store(res.Events[0].Kv.ModRevision)
			}
		}
		x.moved.Store(true)
	}
}

// write puts values that need full-sized packets. It takes the next member after an error, or after 2 s.
// A member that is cut off cannot know of a majority, and holds a write for longer.
func (x *tenant) write() {
	for at := x.home; x.rests(100 * time.Millisecond); {
		ctx, cancel := context.WithTimeout(x.ctx, tenantPutTimeout)
		_, err := pb.NewKVClient(x.conns[at%len(x.conns)]).Put(ctx, &pb.PutRequest{Key: []byte("k"), Value: []byte(strings.Repeat("v", 3000))})
		if cancel(); err != nil {
			at++
		} else {
			x.longestGap()
			x.rests(200 * time.Millisecond)
		}
	}
}

// longestGap counts the present as a write.
func (x *tenant) longestGap() time.Duration {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.gap, x.wrote = max(x.gap, time.Since(x.wrote)), time.Now()
	return x.gap
}

func (x *tenant) String() string { return fmt.Sprint("the client of ", x.c.Members[x.home]) }
