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
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/protocols/etcdapi"
	"veche/internal/service"
	"veche/internal/sys/network"
)

// refuser is a server that answers each transaction with an error, unless that is nil.
type refuser struct {
	pb.UnimplementedKVServer
	err error
}

func (r *refuser) Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error) {
	return &pb.TxnResponse{Header: &pb.ResponseHeader{ClusterId: 1, Revision: 1}}, r.err
}

// withOneEndpoint returns a client that treats an address as it does each one among several.
func withOneEndpoint(ctx context.Context, t *testing.T, addr string, timeout time.Duration) *Client {
	e, err := dialEndpoint(ctx, addr)
	testenv.Check(t, err)
	return newClient([]*endpoint{e}, timeout, slog.New(slog.DiscardHandler))
}

// Goal: a client behind one address leaves a member that refers it to the others and keeps the connection, at most once
// a second. Method: the first three connections lead to that member.
func TestEndpoint_ConnectsAnewIfReferred(t *testing.T) {
	reworded := status.Convert(etcdapi.ClientError(&service.AwayError{})).Proto()
	reworded.Message = "veche: go elsewhere"
	for refusal, want := range map[error]int32{
		status.ErrorProto(reworded):                              4,
		status.Error(codes.Unavailable, "etcdserver: no leader"): 1,
	} {
		synctest.Test(t, func(t *testing.T) {
			on := memnet.Loopback(t)
			serve := func(refusal error) string {
				l, err := on.Listen("127.0.0.1:0")
				testenv.Check(t, err)
				server := grpc.NewServer(grpc.WaitForHandlers(true))
				pb.RegisterKVServer(server, &refuser{err: refusal})
				go func() { _ = server.Serve(l) }() // Stop ends it
				t.Cleanup(server.Stop)
				return l.Addr().String()
			}
			stuck, sound := serve(refusal), serve(nil)
			var dials atomic.Int32
			ctx := network.WithDial(t.Context(), func(ctx context.Context, kind, addr string) (net.Conn, error) {
				if dials.Add(1) > 3 {
					addr = sound
				}
				return on.Dialer(0)(ctx, kind, addr)
			})
			client := withOneEndpoint(ctx, t, stuck, time.Second)
			defer client.Close()
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			began := time.Now()
			_, err := Call(ctx, client, func(ctx context.Context, conn Conn) (*pb.TxnResponse, error) {
				return pb.NewKVClient(conn).Txn(ctx, &pb.TxnRequest{})
			})
			if took := time.Since(began); dials.Load() != want || (err == nil) != (want > 1) || took < 3*time.Second {
				t.Errorf("%s: %v after %v and %d connections", refusal, err, took, dials.Load())
			}
		})
	}
}

// mute is a server whose watches stay open and silent.
type mute struct{ pb.UnimplementedWatchServer }

func (mute) Watch(s pb.Watch_WatchServer) error {
	if err := s.Send(&pb.WatchResponse{Created: true}); err != nil {
		return err
	}
	<-s.Context().Done()
	return nil
}

// Goal: a watch does not stay behind at a member that has told its client to connect anew.
func TestEndpoint_WatchEndsWithItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := memnet.Loopback(t)
		var servers []*grpc.Server
		var addrs []string
		for range 2 {
			l, err := on.Listen("127.0.0.1:0")
			testenv.Check(t, err)
			server := grpc.NewServer()
			pb.RegisterKVServer(server, &refuser{})
			pb.RegisterWatchServer(server, mute{})
			go func() { _ = server.Serve(l) }() // Stop ends it
			defer server.Stop()
			servers, addrs = append(servers, server), append(addrs, l.Addr().String())
		}
		var dials atomic.Int32
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		client := withOneEndpoint(network.WithDial(ctx, func(ctx context.Context, kind, _ string) (net.Conn, error) {
			return on.Dialer(0)(ctx, kind, addrs[min(dials.Add(1), 2)-1])
		}), t, addrs[0], time.Second)
		defer client.Close()
		watch, err := pb.NewWatchClient(client.Conn()).Watch(ctx)
		testenv.Check(t, err)
		_, err = watch.Recv()
		testenv.Check(t, err)
		go servers[0].GracefulStop() // it sends GOAWAY, and waits for the watch
		time.Sleep(time.Second)
		_, err = pb.NewKVClient(client.Conn()).Txn(ctx, &pb.TxnRequest{})
		testenv.Check(t, err)
		if _, err = watch.Recv(); err != errReconnected || ctx.Err() != nil {
			t.Errorf("the watch has %v after %d connections; its time is over: %v", err, dials.Load(), ctx.Err())
		}
	})
}
