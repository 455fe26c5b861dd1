package server

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/raft"
)

// rig is a server on a fake node, with a client of each kind.
type rig struct {
	t    testing.TB
	net  network.Network
	s    *Server
	node *fakeNode
	conn *grpc.ClientConn
	kv   pb.KVClient
	http *http.Client
	log  *syncBuffer
}

// syncBuffer is a buffer that is safe for concurrent use.
type syncBuffer struct {
	mu sync.Mutex // guards: b
	b  bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

func listenOn(t testing.TB, on network.Network) net.Listener {
	t.Helper()
	l, err := on.Listen("127.0.0.1:0")
	testenv.Check(t, err)
	return l
}

// withRig runs a test with a new rig in virtual time.
func withRig(t *testing.T, adjust func(*Config), test func(*testing.T, *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, newRig(t, adjust)) })
}

// newRig starts a server on a network of its own. The test must run in virtual time.
func newRig(t testing.TB, adjust func(*Config)) *rig {
	t.Helper()
	return newRigOn(t, memnet.Loopback(t), adjust)
}

// newRigOn starts a server, with a configuration that adjust may change.
func newRigOn(t testing.TB, on network.Network, adjust func(*Config)) *rig {
	t.Helper()
	r := &rig{t: t, net: on, node: newFakeNode(), log: &syncBuffer{}}
	r.node.dial = on.Dialer(0)
	cfg := Config{
		Node: r.node, Self: testMember, Name: "n1",
		Client: listenOn(t, on), HTTP: listenOn(t, on), Version: "0.1.0-test",
		ElectionMin: raft.DefaultElectionMin, ElectionMax: raft.DefaultElectionMax, Heartbeat: raft.DefaultHeartbeat,
		Log: slog.New(slog.NewTextHandler(r.log, nil)),
	}
	if adjust != nil {
		adjust(&cfg)
	}
	var err error
	if r.s, err = New(cfg); err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- r.s.Serve() }()
	r.conn, r.http = r.clients(cfg.Keys)
	r.kv = pb.NewKVClient(r.conn)
	t.Cleanup(func() {
		r.http.CloseIdleConnections()
		_ = r.conn.Close()
		r.s.Stop(context.Background())
		if err := <-served; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return r
}

// clients returns clients with some keys, or without TLS if they are nil.
func (r *rig) clients(keys *secure.Keys) (*grpc.ClientConn, *http.Client) {
	r.t.Helper()
	web := api.MemberTransport(keys)
	dial := web.DialContext
	web.DialContext = func(ctx context.Context, kind, addr string) (net.Conn, error) {
		return dial(network.WithDial(ctx, r.node.dial), kind, addr)
	}
	return r.connect(DialBy(keys.Dialer(r.node.dial, "h2"))), &http.Client{Transport: web}
}

// connect returns a connection for gRPC, which has no TLS unless the options add it.
func (r *rig) connect(options ...grpc.DialOption) *grpc.ClientConn {
	r.t.Helper()
	usual := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials()), DialBy(r.node.dial)}
	conn, err := grpc.NewClient("passthrough:///"+r.s.cfg.Client.Addr().String(), append(usual, options...)...)
	testenv.Check(r.t, err)
	r.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// context returns a context with a deadline that is long enough for a busy machine.
// Tests of a timeout set their own.
func (r *rig) context() context.Context {
	ctx, cancel := context.WithTimeout(network.WithDial(context.Background(), r.node.dial), 2*time.Minute)
	r.t.Cleanup(cancel)
	return ctx
}

func (r *rig) clientURL(path string) string  { return "http://" + r.s.cfg.Client.Addr().String() + path }
func (r *rig) monitorURL(path string) string { return "http://" + r.s.cfg.HTTP.Addr().String() + path }

// ask sends an HTTP request and returns the answer and its body.
func (r *rig) ask(method, url, body string, headers ...string) (*http.Response, string) {
	r.t.Helper()
	req, err := http.NewRequestWithContext(r.context(), method, url, strings.NewReader(body))
	testenv.Check(r.t, err)
	for i := 0; i+1 < len(headers); i += 2 {
		if headers[i] == "Host" {
			req.Host = headers[i+1]
		} else {
			req.Header.Set(headers[i], headers[i+1])
		}
	}
	res, err := r.http.Do(req)
	testenv.Check(r.t, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	testenv.Check(r.t, err)
	return res, string(b)
}

func (r *rig) put(key, value string) int64 {
	r.t.Helper()
	res, err := r.kv.Put(r.context(), &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
	testenv.Check(r.t, err)
	return res.Header.Revision
}

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("%v in %q", err, text)
	}
	return v
}

func mustJSON(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	testenv.Check(t, err)
	return string(b)
}
