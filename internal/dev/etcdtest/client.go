package etcdtest

import (
	"cmp"
	"context"
	"net"
	"testing"
	_ "unsafe" // for go:linkname

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"veche/internal/dev/testenv"
	"veche/internal/sys/network"
)

// neverDone is the Done channel of the contexts in which etcd's client watches. It is never closed. It is made outside
// every bubble, so virtual time stands still while a goroutine waits for it. A nil channel means the same to a context.
//
//go:linkname neverDone go.etcd.io/etcd/client/v3.valCtxCh
var neverDone chan struct{}

// AllowWatches must be called by TestMain if a client is to watch in virtual time.
func AllowWatches() {
	if neverDone == nil {
		panic("etcd's client has no valCtxCh any more; see whether its watches need neverDone")
	}
	neverDone = nil
}

// Client returns a client that connects with a function. It is closed with the test.
func Client(t testing.TB, dial network.DialFunc, cfg clientv3.Config) *clientv3.Client {
	t.Helper()
	cfg.Logger = cmp.Or(cfg.Logger, zap.NewNop())
	cfg.DialOptions = []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		return dial(ctx, "tcp", addr)
	})}
	client, err := clientv3.New(cfg)
	testenv.Check(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}
