package server

import (
	"context"
	"net"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"veche/internal/dev/etcdtest"
	"veche/internal/sys/network"
)

// The test bed imports this package, so tests of whole clusters are in package server_test. This file has what they share with the others.

const Canary = canary

var (
	B64           = b64
	Call          = call
	DescribeError = describeError
	EnableUsers   = enableUsers
	GrantMillis   = grantMillis
	LoggedIn      = loggedIn
	Ops           = ops
	TxnOp         = txnOp
)

// PlainStore returns a client of a server on a fake node.
func PlainStore(t testing.TB) pb.KVClient { return newRig(t, nil).kv }

// DialBy has gRPC connect with a function.
func DialBy(dial network.DialFunc) grpc.DialOption {
	return grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, "tcp", addr) })
}

// EtcdClient returns etcd's client on the network of ctx. It is closed with the test.
func EtcdClient(ctx context.Context, t testing.TB, cfg clientv3.Config) *clientv3.Client {
	t.Helper()
	return etcdtest.Client(t, network.DialOf(ctx), cfg)
}
