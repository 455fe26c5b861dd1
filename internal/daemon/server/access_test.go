package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/internal/service/auth"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
)

// keyRing makes the keys and tokens of a cluster named prod.
type keyRing struct {
	t         testing.TB
	authority *secure.Authority
	ca        []byte
	lines     string                 // of the file tokens
	tokens    map[secure.Role]string // for readers, writers and operators
}

func newKeyRing(t testing.TB) *keyRing {
	t.Helper()
	a, p, err := secure.NewAuthority("prod", time.Hour)
	testenv.Check(t, err)
	k := &keyRing{t: t, authority: a, ca: p.Cert, tokens: map[secure.Role]string{}}
	for r := secure.Reader; r <= secure.Operator; r++ {
		secret, line := secure.NewToken(r, "t-"+r.String())
		k.tokens[r] = secret
		k.lines += line
	}
	return k
}

// dir makes a directory with the keys of a member or client.
func (k *keyRing) dir(role secure.Role, name string) string {
	k.t.Helper()
	p, err := k.authority.Issue(secure.Identity{Cluster: "prod", Role: role, Name: name}, []string{"127.0.0.1"}, time.Hour)
	testenv.Check(k.t, err)
	dir := k.t.TempDir()
	for name, b := range map[string][]byte{"tls.crt": p.Cert, "tls.key": p.Key, "ca.crt": k.ca, "tokens": []byte(k.lines)} {
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
			k.t.Fatal(err)
		}
	}
	return dir
}

func (k *keyRing) keys(role secure.Role, name string) *secure.Keys {
	k.t.Helper()
	keys, err := secure.Open(k.dir(role, name), nil)
	testenv.Check(k.t, err)
	return keys
}

// newSecureRig starts a server with keys. The clients of the rig have those of a member.
func newSecureRig(t testing.TB, adjust func(*Config)) (*rig, *keyRing) {
	t.Helper()
	return newSecureRigOn(t, memnet.Loopback(t), adjust)
}

func newSecureRigOn(t testing.TB, on network.Network, adjust func(*Config)) (*rig, *keyRing) {
	t.Helper()
	ring := newKeyRing(t)
	return newRigOn(t, on, func(c *Config) {
		c.Keys = ring.keys(secure.Member, "n1")
		cheapHashes(c)
		if adjust != nil {
			adjust(c)
		}
	}), ring
}

// strangerTLS is the configuration of a client that knows the authority and has no certificate.
func (k *keyRing) strangerTLS() *tls.Config {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(k.ca)
	return &tls.Config{RootCAs: pool}
}

// stranger returns clients that speak TLS and show no certificate.
func (r *rig) stranger(ring *keyRing) (*grpc.ClientConn, *http.Client) {
	r.t.Helper()
	tr := &http.Transport{DialContext: r.node.dial, TLSClientConfig: ring.strangerTLS(), ForceAttemptHTTP2: true}
	r.t.Cleanup(tr.CloseIdleConnections)
	return r.connect(grpc.WithTransportCredentials(credentials.NewTLS(ring.strangerTLS()))), &http.Client{Transport: tr}
}

// Goal: each method of gRPC and each path of HTTP has a row in the table of rights, and each
// row has one of these. Method: compare the table with what the server has registered.
func TestRights_TableIsComplete(t *testing.T) {
	withRig(t, nil, func(t *testing.T, r *rig) {
		left := auth.Rights()
		seen := func(row string) {
			if !auth.HasRight(row) {
				t.Errorf("%s has no row in the table of rights", row)
			}
			delete(left, row)
		}
		for service, info := range r.s.etcd.Methods() {
			for _, m := range info.Methods {
				seen("/" + service + "/" + m.Name)
			}
		}
		routes := r.s.clientRoutes()
		for _, list := range []map[string]http.Handler{routes, r.s.monitor.Routes()} {
			for pattern := range list {
				seen(pattern)
			}
		}
		for row := range left {
			t.Errorf("the table has a row for %s, which does not exist", row)
		}
	})
}

// refused reports whether an error says that a client lacks a right.
func refused(err error) bool {
	return status.Code(err) == codes.PermissionDenied || status.Code(err) == codes.Unauthenticated
}

// request requests the path of a row, and returns the code of the answer.
func request(ctx context.Context, t *testing.T, web *http.Client, at, row, token string) int {
	t.Helper()
	method, path, ok := strings.Cut(row, " ")
	if !ok {
		method, path = "POST", row
	}
	if path == "/v3/" {
		path = "/v3/kv/range"
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, method, at+strings.TrimSuffix(path, "{$}"), strings.NewReader("{}"))
	testenv.Check(t, err)
	q.Header.Set("Content-Type", "application/json")
	if token != "" {
		q.SetBasicAuth("anybody", token)
	}
	res, err := web.Do(q)
	if err != nil {
		t.Fatalf("%s: %v", row, err)
	}
	defer res.Body.Close()
	return res.StatusCode
}

// Goal: a transaction needs a writer if it may write at any depth, and an alarm an operator if
// it is not only listed. Method: the same requests by several roles, over gRPC and as JSON.
func TestRights_ByWhatARequestChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ring := newSecureRig(t, nil)
		read := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("a")}}}
		put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("a")}}}
		remove := &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte("a")}}}
		nested := func(op *pb.RequestOp) *pb.TxnRequest {
			inner := &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Failure: []*pb.RequestOp{op}}}}
			return &pb.TxnRequest{Success: []*pb.RequestOp{read, inner}}
		}
		for _, c := range []struct {
			name, method, path string
			request, answer    proto.Message
			least              secure.Role
		}{
			{"a transaction that reads", "/etcdserverpb.KV/Txn", "/v3/kv/txn", nested(read), &pb.TxnResponse{}, secure.Reader},
			{"one that puts deep inside", "/etcdserverpb.KV/Txn", "/v3/kv/txn", nested(put), &pb.TxnResponse{}, secure.Writer},
			{"one that deletes if a condition fails", "/etcdserverpb.KV/Txn", "/v3/kv/txn", &pb.TxnRequest{Failure: []*pb.RequestOp{remove}}, &pb.TxnResponse{}, secure.Writer},
			{"listing alarms", "/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm", &pb.AlarmRequest{}, &pb.AlarmResponse{}, secure.Reader},
			{"disarming", "/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm", &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE}, &pb.AlarmResponse{}, secure.Operator},
		} {
			body, err := protojson.Marshal(c.request)
			testenv.Check(t, err)
			for role := secure.Reader; role <= secure.Operator; role++ {
				conn, web := r.clients(ring.keys(role, "c"))
				if err := conn.Invoke(r.context(), c.method, c.request, c.answer); refused(err) != (role < c.least) || !refused(err) && err != nil {
					t.Errorf("%v, %s: %v", role, c.name, err)
				}
				own := r.http
				r.http = web
				res, text := r.ask("POST", r.clientURL(c.path), string(body))
				r.http = own
				if (res.StatusCode == 403) != (role < c.least) || res.StatusCode != 403 && res.StatusCode != 200 {
					t.Errorf("%v, %s as JSON: %d %s", role, c.name, res.StatusCode, text)
				}
				_ = conn.Close()
				web.CloseIdleConnections()
			}
		}
		if n := r.s.memory.Requests.Bytes(); n != 0 {
			t.Errorf("%d bytes remain charged", n)
		}
	})
}

// Goal: the gateway lends no client the rights of another one. Method: while an operator's
// request in JSON is in progress, others send its number in all ways that reach the gateway, and
// over gRPC; so does a reader with tokens of others in headers that the gateway passes on.
func TestRights_GatewayCannotBeDeceived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ring := newSecureRig(t, nil)
		boss, operator := r.clients(ring.keys(secure.Operator, "boss"))
		defer func() { _ = boss.Close(); operator.CloseIdleConnections() }()
		r.node.change(func(n *fakeNode) { n.held, n.asked = make(chan struct{}), make(chan struct{}, 1) })
		done := make(chan struct{})
		go func() {
			defer close(done)
			if res, err := operator.Post(r.clientURL("/v3/kv/put"), "application/json", strings.NewReader(`{"key":"YQ=="}`)); err != nil || res.StatusCode != 200 {
				t.Errorf("the operator: %v %v", res, err)
			} else {
				res.Body.Close()
			}
		}()
		<-r.node.asked
		const usageHeader = "veche-usage"
		var number string
		r.node.change(func(n *fakeNode) { number = metadata.ValueFromIncomingContext(n.seen[0], usageHeader)[0] })

		conn, web := r.clients(ring.keys(secure.Reader, "eve"))
		defer func() { _ = conn.Close(); web.CloseIdleConnections() }()
		if _, err := pb.NewKVClient(conn).Put(metadata.AppendToOutgoingContext(r.context(), usageHeader, number), &pb.PutRequest{Key: []byte("b")}); !refused(err) {
			t.Errorf("over gRPC: %v", err)
		}
		r.http = web
		for _, headers := range [][]string{
			{"Grpc-Metadata-" + usageHeader, number}, {usageHeader, number}, {"Grpcgateway-" + usageHeader, number}, {"Grpc-Metadata-" + usageHeader, ""},
			{"Grpc-Metadata-Token", ring.tokens[secure.Operator]}, {"Grpc-Metadata-Authorization", ring.tokens[secure.Operator]},
			{"X-Forwarded-For", "127.0.0.1"}, {"Forwarded", "for=127.0.0.1"},
		} {
			if res, text := r.ask("POST", r.clientURL("/v3/kv/put"), `{"key":"Yg=="}`, headers...); res.StatusCode != 403 && res.StatusCode != 401 {
				t.Errorf("%q: %d %s", headers, res.StatusCode, text)
			}
		}
		close(r.node.held)
		<-done
	})
}

// Goal: a token is understood in all forms that clients send, and a wrong one is refused even
// beside a good certificate. Method: a table of headers for HTTP, and the same for gRPC.
func TestTokens_OneParser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ring := newSecureRig(t, nil)
		good := ring.tokens[secure.Writer]
		basic := func(s string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(s)) }
		strangerConn, strangerWeb := r.stranger(ring)
		for _, c := range []struct {
			sent []string
			good bool
		}{
			{[]string{good}, true}, {[]string{"Bearer " + good}, true}, {[]string{"bearer  " + good + " "}, true},
			{[]string{basic("me:" + good)}, true}, {[]string{basic(":" + good)}, true}, {[]string{"basic" + basic(":" + good)[5:]}, true},
			{[]string{""}, false}, {[]string{"Bearer"}, false}, {[]string{"Bearer "}, false}, {[]string{"Basic "}, false}, {[]string{"Basic !"}, false},
			{[]string{basic(good)}, false}, {[]string{basic("me:")}, false}, {[]string{basic("me:" + good + ":")}, false},
			{[]string{good[1:]}, false}, {[]string{good + "x"}, false}, {[]string{"Digest " + good}, false},
			{[]string{good, good}, false}, {[]string{good, "x"}, false}, {[]string{good + "," + good}, false},
		} {
			for _, key := range []string{"token", "authorization"} {
				for name, conn := range map[string]*grpc.ClientConn{"a stranger": strangerConn, "a member": r.conn} {
					ctx := r.context()
					for _, v := range c.sent {
						ctx = metadata.AppendToOutgoingContext(ctx, key, v)
					}
					if _, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("a")}); (err == nil) != c.good || !c.good && err.Error() != auth.ErrWrongToken.Error() {
						t.Errorf("%s sends %s: %q: %v", name, key, c.sent, err)
					}
				}
			}
			q, err := http.NewRequestWithContext(r.context(), "POST", "https"+strings.TrimPrefix(r.clientURL("/v3/kv/put"), "http"), strings.NewReader(`{"key":"YQ=="}`))
			testenv.Check(t, err)
			q.Header["Authorization"] = c.sent
			res, err := strangerWeb.Do(q)
			testenv.Check(t, err)
			res.Body.Close()
			if want := map[bool]int{true: 200, false: 401}[c.good]; res.StatusCode != want || (res.Header.Get("WWW-Authenticate") == "") != c.good {
				t.Errorf("%q over HTTP: %d %v, want %d", c.sent, res.StatusCode, res.Header, want)
			}
		}
		if res, text := r.ask("GET", r.clientURL("/livez"), "", "Authorization", "Bearer removed"); res.StatusCode != 200 {
			t.Errorf("a probe with a removed token: %d %s", res.StatusCode, text)
		}
		both := metadata.AppendToOutgoingContext(r.context(), "token", good, "authorization", ring.tokens[secure.Operator])
		if _, err := pb.NewKVClient(strangerConn).Put(both, &pb.PutRequest{Key: []byte("a")}); !refused(err) {
			t.Errorf("two tokens: %v", err)
		}
	})
}

// Goal: a WebSocket is opened only to a client with the right, by the token in its protocol.
// Method: a watch without a token, with a wrong one, and with a reader's.
func TestTokens_OverWebSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ring := newSecureRig(t, nil)
		_, web := r.stranger(ring)
		web.Transport.(*http.Transport).ForceAttemptHTTP2 = false
		url := "wss" + strings.TrimPrefix(r.clientURL("/v3/watch"), "http")
		for token, want := range map[string]int{"": 401, "wrong": 401, ring.tokens[secure.Reader]: 101} {
			protocols := []string{"Bearer"}
			if token != "" {
				protocols = append(protocols, token)
			}
			c, res, err := websocket.Dial(r.context(), url, &websocket.DialOptions{HTTPClient: web, Subprotocols: protocols})
			if res == nil || res.StatusCode != want {
				t.Errorf("token %q: %v %v, want %d", token, res, err, want)
			}
			if err != nil {
				continue
			}
			if err := c.Write(r.context(), websocket.MessageText, []byte(`{"create_request":{"key":"YQ=="}}`)); err != nil {
				t.Fatal(err)
			}
			if _, text, err := c.Read(r.context()); err != nil || !strings.Contains(string(text), `created`) {
				t.Errorf("the watch answers %s, %v", text, err)
			}
			_ = c.CloseNow()
		}
	})
}

// Goal: etcd's client works with a certificate and with a token, and an error says what to do.
// Method: a client of each kind, one without either, and one that may not write.
func TestRights_EtcdsClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ring := newSecureRig(t, nil)
		for name, c := range map[string]struct {
			cert  secure.Role
			token string
			want  string
		}{
			"certificate": {cert: secure.Writer}, "token": {token: ring.tokens[secure.Writer]},
			"nothing":     {want: "use a certificate"},
			"reader":      {cert: secure.Reader, want: "reader job may not do this, which needs the role writer"},
			"wrong token": {cert: secure.Writer, token: "wrong", want: "the token is unknown"},
		} {
			config := ring.strangerTLS()
			if c.cert != secure.Nobody {
				dir := ring.dir(c.cert, "job")
				pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
				testenv.Check(t, err)
				config.Certificates = []tls.Certificate{pair}
			}
			client := EtcdClient(r.context(), t, clientv3.Config{Endpoints: []string{"https://" + r.s.cfg.Client.Addr().String()}, TLS: config, Token: c.token})
			_, err := client.Put(r.context(), "a", "1")
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Fatalf("%s: put: %v, want %q", name, err, c.want)
			}
			if c.want == "" {
				members, err := client.MemberList(r.context())
				if err != nil || !strings.HasPrefix(members.Members[0].ClientURLs[0], "https://") {
					t.Errorf("%s: members: %v %v", name, members, err)
				}
			}
		}
	})
}

// Goal: a stream does not outlive its token. Method: in virtual time, remove the token from the
// file while a stream is open.
func TestTokens_RemovedOneEndsStreams(t *testing.T) {
	ring := newKeyRing(t)
	dir := ring.dir(secure.Member, "n1")
	synctest.Test(t, func(t *testing.T) {
		keys, err := secure.Open(dir, nil)
		testenv.Check(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go keys.Watch(ctx)
		gate := auth.NewGate(keys, "n1", nil)
		stream, end := context.WithCancel(ctx)
		defer end()
		defer gate.WhileAllowed(stream, gate.Identify(&auth.Caller{}, []string{ring.tokens[secure.Reader]}), end)()
		<-time.After(time.Hour)
		if stream.Err() != nil {
			t.Fatal("a stream with a good token was ended")
		}
		if err := os.Remove(filepath.Join(dir, "tokens")); err != nil {
			t.Fatal(err)
		}
		removed := time.Now()
		<-stream.Done()
		if took := time.Since(removed); took > 30*time.Second {
			t.Errorf("the stream was ended %v later", took)
		}
	})
}

// Goal: no client gets a lock after its token was removed. Method: in virtual time, wait for a lock
// that another one has, with a good token and with one that is removed from the file meanwhile.
func TestTokens_RemovedOneGetsNoLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := newKeyRing(t) // with certificates for the virtual date
		dir := ring.dir(secure.Member, "n1")
		keys, err := secure.Open(dir, nil)
		testenv.Check(t, err)
		go keys.Watch(t.Context())
		port := bufconn.Listen(1 << 16)
		s, err := New(Config{Node: newFakeNode(), Self: testMember, Client: port, Keys: keys})
		testenv.Check(t, err)
		go func() { _ = s.Serve() }()
		defer s.Stop(t.Context())
		conn, err := grpc.NewClient("passthrough:///127.0.0.1", grpc.WithTransportCredentials(credentials.NewTLS(ring.strangerTLS())),
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return port.DialContext(ctx) }))
		testenv.Check(t, err)
		defer conn.Close()
		acquire := func() error {
			ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(t.Context(), "token", ring.tokens[secure.Writer]), 25*time.Second)
			defer cancel()
			_, err := v3lockpb.NewLockClient(conn).Lock(ctx, &v3lockpb.LockRequest{Name: []byte("l")})
			return err
		}
		if err := acquire(); err != nil {
			t.Fatal(err)
		}
		if err := acquire(); status.Code(err) != codes.DeadlineExceeded {
			t.Errorf("with a good token: %v", err)
		}
		ended := make(chan error, 1)
		go func() { ended <- acquire() }()
		if synctest.Wait(); s.load.Waiters.Load() != 1 {
			t.Error("the client does not wait")
		}
		if err := os.Remove(filepath.Join(dir, "tokens")); err != nil {
			t.Error(err)
		}
		if err := <-ended; !errors.Is(err, auth.ErrWrongToken) {
			t.Errorf("with a removed token: %v", err)
		}
	})
}

// Goal: no member gets the name of another one, and with it what its certificate may do. Method: a
// member renames one that has started, and one that has not.
func TestRights_MembersKeepTheirNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := newSecureRig(t, func(c *Config) {
			c.Node.(*fakeNode).change(func(n *fakeNode) { n.status.Config.Members[1].Incarnation = 1 })
		})
		for id, want := range map[string]int{"a2": 400, "a3": 200} {
			res, text := r.ask("POST", r.clientURL(api.ChangePath), `{"changes":[{"kind":"update","id":"`+id+`","name":"x`+id+`"}]}`, "Content-Type", "application/json")
			if res.StatusCode != want {
				t.Errorf("rename %s: %d %s, want %d", id, res.StatusCode, text, want)
			}
		}
	})
}
