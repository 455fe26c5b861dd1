package daemon_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"veche/internal/daemon"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/internal/sys/secure/securetest"
)

// dialURL connects to a URL with crypto/tls, as another program would.
func dialURL(ctx context.Context, url string, config *tls.Config, protocols ...string) (net.Conn, error) {
	urls, err := endpoint.Parse(url)
	if err != nil {
		return nil, err
	}
	conn, err := network.Dial(ctx, urls[0].Network(), urls[0].Addr)
	if err != nil || !urls[0].IsTLS() {
		return conn, err
	}
	config = config.Clone()
	config.ServerName, config.NextProtos = "127.0.0.1", protocols
	return tls.Client(conn, config), nil
}

// webClient returns a client whose requests all go to a URL, whichever host they name. It offers
// protocols, and speaks the first.
func webClient(c *testbed.Cluster, url string, config *tls.Config, protocols ...string) *http.Client {
	tr := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := dialURL(ctx, url, config, protocols...)
		if err == nil && slices.Contains(protocols, "h2") {
			if err = conn.(*tls.Conn).Handshake(); err == nil && conn.(*tls.Conn).ConnectionState().NegotiatedProtocol != protocols[0] {
				err = fmt.Errorf("the server has not chosen %s", protocols[0])
			}
		}
		return conn, err
	}}
	if slices.Contains(protocols, "h2") {
		tr.Protocols = new(http.Protocols)
		tr.Protocols.SetUnencryptedHTTP2(true)
	}
	c.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr}
}

// ask sends a request like "GET host/path", with an empty object as its body and pairs of headers.
func ask(c *testbed.Cluster, web *http.Client, request string, headers ...string) (int, http.Header, string) {
	c.Helper()
	method, url, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(c.Context(), method, "http://"+url, strings.NewReader("{}"))
	testenv.Check(c, err)
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	res, err := web.Do(r)
	testenv.Check(c, err)
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	return res.StatusCode, res.Header, string(body)
}

func grpcClient(c *testbed.Cluster, url string, config *tls.Config, protocols ...string) *grpc.ClientConn {
	c.Helper()
	dial := network.DialOf(c.Context())
	conn, err := grpc.NewClient("passthrough:///proxy.example", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			conn, err := dialURL(network.WithDial(ctx, dial), url, config, protocols...)
			if secured, ok := conn.(*tls.Conn); ok {
				err = secured.HandshakeContext(ctx) // gRPC would wait for it at a mutex, which stops virtual time
			}
			return conn, err
		}))
	testenv.Check(c, err)
	c.Cleanup(func() { conn.Close() })
	return conn
}

func sorted(urls []string) []string { return slices.Sorted(slices.Values(urls)) }

// Goal: a server joins by a member's peer address, although its certificate opens no client port.
func TestJoin_ByAPeerAddress(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		clients, peers := testpki.New(c.T, testpki.Cfssl), testpki.New(c.T, testpki.Cfssl)
		n1, n2 := c.Add("n1"), c.Add("n2")
		hosts := []string{"127.0.0.1", n1.IP.String(), n2.IP.String()}
		keys := slices.Concat(clients.Flags("", clients.Issue("server", testpki.Server, hosts...)), peers.Flags("peer-", peers.Issue("peer", testpki.Both, hosts...)))
		n1.Found(keys...)
		n1.MustLog("msg=serving")
		n2.Serve(append(keys, "--join="+n1.PeerAddr())...)
		put(c, grpcClient(c, "https://"+n2.ClientAddr(), clients.Config(clients.Issue("app", testpki.Client)), "h2"), "a")
	})
}

// Goal: a client that offers both protocols gets h2, and on it gRPC and HTTP, with the role of its
// certificate. Method: errors, large messages and a stream, as a reader and as a writer.
func TestHTTP2_CarriesGRPCAndJSON(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		keys, m := securetest.New(c), c.Add("n1")
		m.Found("--tls=" + keys.Dir(secure.Member, "n1"))
		m.MustLog("msg=serving")
		as := func(role secure.Role) *tls.Config {
			return &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{keys.Issue(role, "app", nil)}}
		}
		url := "https://" + m.ClientAddr()
		writer, reader := grpcClient(c, url, as(secure.Writer), "h2", "http/1.1"), grpcClient(c, url, as(secure.Reader), "h2", "http/1.1")
		put(c, writer, "a")
		watch, err := pb.NewWatchClient(reader).Watch(c.Context())
		if err == nil {
			err = watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("large")}}})
		}
		if _, e := watch.Recv(); err != nil || e != nil {
			c.Fatal(err, e)
		}
		large := &pb.PutRequest{Key: []byte("large"), Value: make([]byte, 1<<20)}
		if _, err := pb.NewKVClient(reader).Put(c.Context(), large); status.Code(err) != codes.PermissionDenied {
			c.Errorf("a reader's put: %v", err)
		}
		c.Await(func(ctx context.Context) error { _, err := pb.NewKVClient(writer).Put(ctx, large); return err })
		if r, err := watch.Recv(); err != nil || len(r.Events[0].Kv.Value) != len(large.Value) {
			c.Fatal(err)
		}
		web := webClient(c, url, as(secure.Reader), "h2", "http/1.1")
		if code, _, body := ask(c, web, "POST localhost/v3/maintenance/status"); code != 200 || !strings.Contains(body, "raftTerm") {
			c.Errorf("JSON: %d %s", code, body)
		}
		if _, header, _ := ask(c, web, "POST localhost/etcdserverpb.KV/Put", "Content-Type", "application/grpc", "Te", "trailers"); header.Get("Grpc-Status") != "7" {
			c.Errorf("gRPC on the same connection: %v", header)
		}
	})
}

// Goal: beside TLS, a plain port for metrics has them and the probes, and nothing that shows keys. A
// plain port for clients gives no role. Names in the certificate and advertised ones are good hosts.
func TestPlainPorts_BesideTLS(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		dir, m := c.TempDir(), c.Add("n1")
		daemon.Certs(c, dir, "n1=127.0.0.1,*.kv.example")
		plain := m.IP.String() + ":9"
		m.Found(flags("--tls=%s --listen-client=https://%s,http://%s --listen-http=http://%s --advertise-client=https://front.example:1", filepath.Join(dir, "n1"), m.ClientAddr(), plain, m.HTTPAddr())...)
		m.MustLog("msg=serving")
		metrics, client := webClient(c, m.HTTPAddr(), nil), webClient(c, plain, nil)
		for _, x := range []struct {
			client  *http.Client
			request string
			want    int
		}{
			{metrics, "GET pod.example/metrics", 200}, {metrics, "GET localhost/livez", 200}, {metrics, "GET localhost/version", 200},
			{metrics, "GET localhost/", 403}, {metrics, "GET localhost/events", 403}, {metrics, "GET localhost/cluster", 403},
			{metrics, "GET localhost/status", 403}, {metrics, "GET localhost/veche/v1/status", 403},
			{client, "POST front.example/v3/kv/range", 401}, {client, "POST a.kv.example/v3/kv/range", 401}, {client, "POST other.example/v3/kv/range", 421},
		} {
			if code, _, body := ask(c, x.client, x.request); code != x.want {
				c.Errorf("%s: got %d, want %d: %.200s", x.request, code, x.want, body)
			}
		}
	})
}

// Goal: etcd's port for metrics is often open to machines that cannot reach the port for clients. In
// its place, a server shows them no keys unless it is told to.
func TestMetricsPort_AsEtcdShowsOtherMachinesNoKeys(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		for more, want := range map[string]int{"": 403, "--insecure-i-understand": 200} {
			m := c.Add("n1")
			_, port, _ := net.SplitHostPort(m.HTTPAddr())
			asEtcd(m, daemon.Run, flags("--listen-metrics-urls=http://0.0.0.0:%s %s", port, more)...)
			m.MustLog("msg=serving")
			for request, want := range map[string]int{"GET localhost/metrics": 200, "GET localhost/livez": 200, "GET localhost/cluster?once": want, "GET localhost/": want} {
				if code, _, body := ask(c, webClient(c, m.HTTPAddr(), nil), request); code != want {
					c.Errorf("%s with %q: got %d, want %d: %.200s", request, more, code, want, body)
				}
			}
		}
	})
}

// Goal: --cors admits the pages of its sites, and no others.
func TestCORS_AdmitsOnlyItsSites(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		m := c.Add("n1")
		m.Found("--cors=https://UI.example/,", "--host-whitelist=*")
		m.MustLog("msg=serving")
		for _, x := range []struct {
			method, origin string
			admitted       bool
		}{{"OPTIONS", "https://ui.example", true}, {"POST", "https://ui.example", true}, {"OPTIONS", "https://other.example", false}, {"POST", "https://other.example", false}} {
			code, header, _ := ask(c, webClient(c, m.ClientAddr(), nil), x.method+" any.example/v3/maintenance/status", "Origin", x.origin, "Sec-Fetch-Site", "cross-site")
			if (code == 200) != x.admitted || (header.Get("Access-Control-Allow-Origin") == x.origin) != x.admitted {
				c.Errorf("%s from %s: %d %v", x.method, x.origin, code, header)
			}
		}
	})
}

// Goal: a self-signed certificate can be pinned: it covers the server's hosts, and outlives a restart.
func TestAutoTLS_KeepsItsCertificate(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		m := c.Add("n1")
		m.Found("--auto-tls", "--listen-client=https://"+m.ClientAddr())
		m.MustLog("msg=serving")
		var err error
		c.Keys, err = secure.OpenFiles(secure.Files{Authorities: filepath.Join(m.Dir(), "fixtures", "client", "cert.pem")}, nil)
		testenv.Check(c, err)
		m.Put("first start", "", 0)
		m.Stop()
		m.Start()
		m.Put("second start", "", 0)
	})
}

// put writes a key once the cluster has a leader.
func put(c *testbed.Cluster, conn *grpc.ClientConn, key string) {
	c.Helper()
	c.Await(func(ctx context.Context) error {
		_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte(key)})
		return err
	})
}
