package etcdclient

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/rules/election"
	"veche/internal/sys/network"
)

// laggard is a member that answers each transaction after a delay.
type laggard struct {
	pb.UnimplementedKVServer
	cluster  uint64
	delay    time.Duration
	requests atomic.Int64
}

func (l *laggard) Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error) {
	l.requests.Add(1)
	time.Sleep(l.delay)
	return &pb.TxnResponse{Header: &pb.ResponseHeader{ClusterId: l.cluster, MemberId: l.cluster, Revision: 1}}, nil
}

// behindOneAddress returns a client with a timeout of 200 ms. Its first connection leads to the first member, and
// all others to the last one. ask makes a request.
func behindOneAddress(t *testing.T, known uint64, members ...*laggard) (client *Client, ask func()) {
	on := memnet.Loopback(t)
	var addrs []string
	for _, m := range members {
		l, err := on.Listen("127.0.0.1:0")
		testenv.Check(t, err)
		server := grpc.NewServer(grpc.WaitForHandlers(true))
		pb.RegisterKVServer(server, m)
		go func() { _ = server.Serve(l) }() // Stop ends it
		t.Cleanup(server.Stop)
		addrs = append(addrs, l.Addr().String())
	}
	var dials atomic.Int64
	ctx := network.WithDial(t.Context(), func(ctx context.Context, kind, _ string) (net.Conn, error) {
		return on.Dialer(0)(ctx, kind, addrs[min(int(dials.Add(1)), len(addrs))-1])
	})
	id := election.Identity{Known: election.Known{Cluster: known}, Wait: election.Time(2 * time.Second)}
	client, err := Dial(ctx, addrs[:1], id, 200*time.Millisecond, slog.New(slog.DiscardHandler))
	testenv.Check(t, err)
	t.Cleanup(client.Close)
	return client, func() {
		_, err := Call(ctx, client, func(ctx context.Context, conn Conn) (*pb.TxnResponse, error) {
			return pb.NewKVClient(conn).Txn(ctx, &pb.TxnRequest{})
		})
		testenv.Check(t, err)
	}
}

// Goal: a client stays with a cluster that answers late, although its further connections lead to a restored one.
func TestLone_StaysWithItsCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, restored := &laggard{cluster: 1<<32 | 7, delay: 300 * time.Millisecond}, &laggard{cluster: 2<<32 | 7}
		client, ask := behindOneAddress(t, old.cluster, old, restored)
		if ask(); client.Known().Cluster != old.cluster || restored.requests.Load() == 0 {
			t.Errorf("it uses %x, and has asked the restored cluster %d times", client.Known().Cluster, restored.requests.Load())
		}
	})
}

// Goal: a slow server gets each request once, as soon as the client knows that all its connections lead there.
func TestLone_SparesASlowServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &laggard{cluster: 7, delay: 1300 * time.Millisecond}
		_, ask := behindOneAddress(t, 7, slow)
		for range 10 {
			ask()
		}
		first := slow.requests.Swap(0)
		for range 10 {
			ask()
		}
		if then := slow.requests.Load(); first <= 11 || then != 10 {
			t.Errorf("ten calls were %d requests, and the next ten %d", first, then)
		}
	})
}
