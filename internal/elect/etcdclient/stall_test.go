package etcdclient

import (
	"context"
	"net"
	"net/netip"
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

// renewer is a server that takes 20 ms to renew any lease.
type renewer struct {
	pb.UnimplementedKVServer
	pb.UnimplementedLeaseServer
	cluster atomic.Uint64 // that new connections are told
}

func (r *renewer) Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error) {
	return &pb.TxnResponse{Header: &pb.ResponseHeader{ClusterId: r.cluster.Load(), Revision: 1}}, nil
}

func (*renewer) LeaseKeepAlive(s pb.Lease_LeaseKeepAliveServer) (err error) {
	for err == nil {
		if _, err = s.Recv(); err == nil {
			time.Sleep(20 * time.Millisecond)
			err = s.Send(&pb.LeaseKeepAliveResponse{TTL: 2})
		}
	}
	return err
}

// Goal: a renewal does not wait for TCP after a loss of 900 ms, and the first connection stays. A frozen server gets no
// second connection, and one that leads to another cluster does not count.
func TestRenewal_OverASecondConnection(t *testing.T) {
	here, there := netip.MustParseAddr("127.77.0.1"), netip.MustParseAddr("127.77.0.2")
	for name, c := range map[string]struct {
		after           time.Duration // from the request to the fault
		frozen, foreign bool
	}{
		"lost request":    {after: time.Microsecond},
		"lost answer":     {after: 10 * time.Millisecond},
		"frozen server":   {after: time.Microsecond, frozen: true},
		"another cluster": {after: time.Microsecond, foreign: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			wires, service, server := memnet.New(), &renewer{}, grpc.NewServer(grpc.WaitForHandlers(true))
			process := wires.Start(there)
			l, err := process.Listen(":1")
			testenv.Check(t, err)
			service.cluster.Store(1)
			pb.RegisterKVServer(server, service)
			pb.RegisterLeaseServer(server, service)
			go func() { _ = server.Serve(l) }() // Stop ends it
			defer server.Stop()
			var dials atomic.Int32
			ctx := network.WithDial(t.Context(), func(ctx context.Context, kind, addr string) (net.Conn, error) {
				dials.Add(1)
				return wires.Start(here).Dialer(0)(ctx, kind, addr)
			})
			client := withOneEndpoint(ctx, t, there.String()+":1", 200*time.Millisecond)
			defer client.Close()
			renew := func() (sent, answered time.Duration) {
				began := time.Now()
				res, err := client.Do(ctx, election.Request{Kind: election.Renew, Lease: 1}, 2*time.Second, func() election.Time { return election.Time(time.Since(began)) })
				testenv.Check(t, err)
				return time.Duration(res.Sent), time.Since(began)
			}
			renew()
			first := client.endpoints[0].socket.Load()
			if c.foreign {
				service.cluster.Store(2)
			}
			time.AfterFunc(c.after, func() {
				lose := func(l *memnet.Link) { l.Cut, l.Loses = !c.frozen, !c.frozen }
				wires.Change(here, there, lose)
				wires.Change(there, here, lose)
				process.Pause(c.frozen)
				time.Sleep(900 * time.Millisecond)
				wires.Heal()
				process.Pause(false)
			})
			sent, took := renew()
			if took < 900*time.Millisecond || (took > 1100*time.Millisecond) != c.foreign || (dials.Load() == 1) != c.frozen || first.closed.Load() {
				t.Errorf("%s: it has taken %v and %d dials; the first connection is closed: %v", name, took, dials.Load(), first.closed.Load())
			}
			if _, next := renew(); !c.frozen && !c.foreign && (sent < 900*time.Millisecond || next > 100*time.Millisecond) {
				t.Errorf("%s: it counts from %v, and the next one has taken %v", name, sent, next)
			}
		})
	}
}
