package daemon

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/dev/testpki"
	"veche/internal/service/api"
	"veche/internal/sys/endpoint"
	"veche/raft"
	"veche/secure"
	"veche/secure/securetest"
	"veche/transport"
)

// running is a server in this process.
type running struct {
	*member
	log securetest.Log
}

// serveWith starts a server that leaves with the test. The only one of a list founds its cluster.
func serveWith(t *testing.T, args ...[]string) *running {
	t.Helper()
	return serveAs(t, &config.Config{}, args...)
}

func serveAs(t *testing.T, defaults *config.Config, args ...[]string) *running {
	t.Helper()
	cfg, err := readSetup(defaults, slices.Concat([]string{"--name=n1", "--listen-http=", "--data-dir=" + t.TempDir()}, slices.Concat(args...)), nil)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Found = len(cfg.Peers) == 1
	r := &running{}
	if r.member, err = startMember(t.Context(), cfg, r.log.Logger()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = r.host.Stop(context.Background()) // without waiting for another member to take over
		_ = r.leave()
	})
	return r
}

func flags(format string, args ...any) []string { return strings.Fields(fmt.Sprintf(format, args...)) }

// says waits until the log has text beyond its first bytes.
func (r *running) says(t *testing.T, since int, text string) {
	t.Helper()
	eventually(t, func(context.Context) error {
		if said := r.log.String()[since:]; !strings.Contains(said, text) {
			return fmt.Errorf("the log does not say %q:\n%s", text, said)
		}
		return nil
	})
}

// dialURL connects to a URL with crypto/tls, as another program would.
func dialURL(ctx context.Context, url string, config *tls.Config, protocols ...string) (net.Conn, error) {
	urls, err := endpoint.Parse(url)
	if err != nil {
		return nil, err
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, urls[0].Network(), urls[0].Addr)
	if err != nil || !urls[0].IsTLS() {
		return conn, err
	}
	config = config.Clone()
	config.ServerName, config.NextProtos = "127.0.0.1", protocols
	return tls.Client(conn, config), nil
}

// webClient returns a client whose requests all go to a URL, whichever host they name. It offers
// protocols, and speaks the first.
func webClient(t *testing.T, url string, config *tls.Config, protocols ...string) *http.Client {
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
	t.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr}
}

// ask sends a request like "GET host/path", with an empty object as its body and pairs of headers.
func ask(t *testing.T, c *http.Client, request string, headers ...string) (int, http.Header, string) {
	t.Helper()
	method, url, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+url, strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	res, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	return res.StatusCode, res.Header, string(body)
}

func grpcClient(t *testing.T, url string, config *tls.Config, protocols ...string) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///proxy.example", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return dialURL(ctx, url, config, protocols...) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// Goal: with the certificates of each tool, every kind of listener admits who should get in, refuses
// all others before it answers, and logs why.
func TestCertificates_RefusedAtEveryListener(t *testing.T) {
	t.Chdir(t.TempDir()) // for short names of sockets
	for _, shape := range testpki.Shapes {
		t.Run(shape.Name, func(t *testing.T) {
			clients, peers := testpki.New(t, shape), testpki.New(t, shape)
			a := freeAddresses(t, 4)
			hosts := []string{"127.0.0.1", "127.0.0.2"}
			revoked := map[*testpki.Authority]testpki.Pair{}
			for name, ca := range map[string]*testpki.Authority{"client.crl": clients, "peer.crl": peers} {
				revoked[ca] = ca.Issue("good", testpki.Client, hosts...)
				if err := os.WriteFile(name, ca.Revoke(revoked[ca]), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			s := serveWith(t, clients.Flags("", clients.Issue("n1", testpki.Server, "127.0.0.1")), peers.Flags("peer-", peers.Issue("n1", testpki.Both, "127.0.0.1")),
				flags("--listen-client-urls=https://%s,unixs://client --listen-client-http-urls=https://%s --listen-metrics-urls=https://%s --listen-peer-urls=https://%s,unixs://peer", a[0], a[1], a[2], a[3]),
				flags("--client-crl-file=client.crl --peer-crl-file=peer.crl --client-cert-allowed-hostname=127.0.0.2 --peer-cert-allowed-cn=n1,good"),
				flags("--cipher-suites=TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"))
			for _, side := range []struct {
				ca, other *testpki.Authority
				urls      []string
			}{
				{clients, peers, []string{"https://" + a[0], "unixs://client", "https://" + a[1], "https://" + a[2]}},
				{peers, clients, []string{"https://" + a[3], "unixs://peer"}},
			} {
				guests := guestsOf(side.ca, side.other, hosts, revoked[side.ca])
				for _, url := range side.urls {
					for _, g := range guests {
						if g.name == "other address" && url != "https://"+a[3] {
							g.reason = "" // only peers over TCP are compared with their address
						}
						before := len(s.log.String())
						if answered := g.knock(t, url, side.ca == peers); answered != (g.reason == "") {
							t.Fatalf("%s at %s: answered is %v\n%s", g.name, url, answered, s.log.String()[before:])
						}
						s.says(t, 0, g.reason) // a reason is repeated only after a minute
					}
				}
			}
		})
	}
}

// A guest knocks at a port.
type guest struct {
	name   string
	config *tls.Config // nil for one without TLS
	reason string      // for which it is refused; empty if it gets in
}

func guestsOf(ca, other *testpki.Authority, hosts []string, revoked testpki.Pair) []guest {
	good := ca.Issue("good", testpki.Client, hosts...)
	changed := func(change func(*x509.Certificate)) *tls.Config {
		return ca.Config(ca.IssueChanged("good", testpki.Client, hosts, change))
	}
	old := func(version uint16, suites ...uint16) *tls.Config {
		c := ca.Config(good)
		c.MinVersion, c.MaxVersion, c.CipherSuites = version, version, suites
		return c
	}
	return []guest{
		{"good", ca.Config(good), ""},
		{"TLS 1.2", old(tls.VersionTLS12), ""},
		{"no certificate", ca.Config(testpki.Pair{}), "has shown no certificate"},
		{"authority of the other side", ca.Config(other.Issue("good", testpki.Client, hosts...)), "not from a trusted authority"},
		{"revoked", ca.Config(revoked), "was revoked"},
		{"expired", changed(func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }), "has expired"},
		{"not yet valid", changed(func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour) }), "not valid yet"},
		{"for servers", ca.Config(ca.Issue("good", testpki.Server, hosts...)), "not for this use"},
		{"other names", ca.Config(ca.Issue("bad", testpki.Client, "127.0.0.1")), "none of the allowed names"},
		{"other address", ca.Config(ca.Issue("good", testpki.Client, "127.0.0.2")), "connects from"},
		{"TLS 1.1", old(tls.VersionTLS11), "versions of TLS"},
		{"other suites", old(tls.VersionTLS12, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256), "cipher suites"},
		{"no TLS", nil, "does not speak TLS"},
	}
}

// knock reports whether the server answers a request, or at a peer port a hello.
func (g *guest) knock(t *testing.T, url string, peerPort bool) bool {
	t.Helper()
	if g.config == nil {
		url = strings.Replace(url, "s://", "://", 1)
	}
	conn, err := dialURL(t.Context(), url, g.config)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	if peerPort {
		_, _ = io.WriteString(conn, "VCHP\xff\xff\x00\x00") // a later version, which gets a refusal with its reason
		_, answer, _ := transport.PeekHello(conn)
		return strings.HasPrefix(string(answer), "VCHP")
	}
	_, _ = io.WriteString(conn, "GET /version HTTP/1.0\r\n\r\n")
	answer, _ := io.ReadAll(conn)
	return strings.Contains(string(answer), "etcdserver")
}

// Goal: members reach each other whatever keeps them from each other's client ports. Method: found
// clusters of two, all at once since that is mostly waiting.
func TestMembers_AskEachOtherAtThePeerPort(t *testing.T) {
	t.Chdir(t.TempDir())
	clients, peers := testpki.New(t, testpki.Cfssl), testpki.New(t, testpki.CertManager)
	clientTLS := clients.Flags("", clients.Issue("server", testpki.Server, "127.0.0.1"))
	peerTLS := peers.Flags("peer-", peers.Issue("peer", testpki.Both, "127.0.0.1"))
	root := clients.Config(clients.Issue("root", testpki.Client))
	var all sync.WaitGroup
	for name, l := range map[string]layout{
		"two authorities":                  {client: "https://$", peer: "https://$", flags: slices.Concat(clientTLS, peerTLS)},
		"only clients have TLS, and users": {client: "https://$", peer: "http://$", flags: clientTLS, users: true},
		"only peers have TLS":              {client: "http://$", peer: "https://$", flags: peerTLS},
		"self-signed peers":                {client: "http://$", peer: "https://$", flags: flags("--peer-auto-tls")},
		"sockets":                          {client: "unix://client#", peer: "unixs://peer#", flags: peerTLS},
		"lists":                            {client: "https://$,http://$,unixs://c#", peer: "https://$,http://$,unix://p#", flags: slices.Concat(clientTLS, peerTLS)},
	} {
		all.Go(func() { t.Run(name, func(t *testing.T) { l.try(t, root) }) })
	}
	all.Wait()
}

// A layout is how the members of a cluster listen.
type layout struct {
	client, peer string // URLs, with $ for a free port and # for the member's number
	flags        []string
	users        bool
}

// try writes at each URL, adds a member through the follower, and reads the URLs and the dashboard.
func (l layout) try(t *testing.T, config *tls.Config) {
	fill := func(form string, k int) []string {
		for strings.Contains(form, "$") {
			form = strings.Replace(form, "$", freeAddresses(t, 1)[0], 1)
		}
		return strings.Split(strings.ReplaceAll(form, "#", fmt.Sprint(k)), ",")
	}
	client, peer := [][]string{fill(l.client, 0), fill(l.client, 1)}, [][]string{fill(l.peer, 0), fill(l.peer, 1), fill(l.peer, 2)}
	page := [][]string{fill(strings.Split(l.client, ",")[0], 8), fill(strings.Split(l.client, ",")[0], 9)}
	list := "n0=" + strings.Join(peer[0], ",n0=") + ",n1=" + strings.Join(peer[1], ",n1=")
	var servers []*running
	for k := range 2 {
		servers = append(servers, serveWith(t, l.flags, flags("--name=n%d --initial-cluster=%s --listen-client-urls=%s --listen-peer-urls=%s --listen-metrics-urls=%s",
			k, list, strings.Join(client[k], ","), strings.Join(peer[k], ","), page[k][0])))
	}
	for _, url := range client[0] {
		put(t, grpcClient(t, url, config, "h2"), url)
	}
	if l.users {
		enableUsers(t, grpcClient(t, client[0][0], config, "h2"))
	}
	follower := slices.IndexFunc(servers, func(s *running) bool { return s.host.Status().Role != raft.Leader })
	members := pb.NewClusterClient(grpcClient(t, client[follower][0], config, "h2"))
	want := fmt.Sprint(sorted(peer[2]), sorted(nil), sorted(peer[0]), sorted(client[0]), sorted(peer[1]), sorted(client[1]))
	eventually(t, func(ctx context.Context) error {
		_, added := members.MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: peer[2], IsLearner: true})
		r, err := members.MemberList(ctx, &pb.MemberListRequest{})
		slices.SortFunc(r.GetMembers(), func(a, b *pb.Member) int { return cmp.Compare(a.Name, b.Name) })
		var got []any
		for _, m := range r.GetMembers() {
			got = append(got, m.PeerURLs, m.ClientURLs)
		}
		if fmt.Sprint(got...) != want {
			return fmt.Errorf("the members have %v, want %v: %w, %w", got, want, added, err)
		}
		return nil
	})
	seesMembers(t, webClient(t, page[follower][0], config), 2)
}

// enableUsers enables authentication, with the user root, who has no password.
func enableUsers(t *testing.T, conn *grpc.ClientConn) {
	t.Helper()
	users := pb.NewAuthClient(conn)
	eventually(t, func(ctx context.Context) error { // a step that is repeated fails without harm
		_, added := users.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "root", Options: &authpb.UserAddOptions{NoPassword: true}})
		_, granted := users.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
		if _, err := users.AuthEnable(ctx, &pb.AuthEnableRequest{}); err != nil {
			return errors.Join(added, granted, err)
		}
		return nil
	})
}

func sorted(urls []string) []string { return slices.Sorted(slices.Values(urls)) }

// seesMembers waits until a dashboard has heard of n members.
func seesMembers(t *testing.T, c *http.Client, n int) {
	t.Helper()
	c.Timeout = time.Minute
	res, err := c.Get("http://localhost/cluster")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	for lines := bufio.NewReader(res.Body); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			t.Fatalf("the dashboard does not hear of %d members: %v", n, err)
		}
		var frame api.FrameReport
		if json.Unmarshal([]byte(strings.TrimPrefix(line, "data:")), &frame) == nil &&
			len(slices.DeleteFunc(frame.Members, func(m api.FrameMember) bool { return m.AgeMS < 0 })) == n {
			return
		}
	}
}

// Goal: a server joins by a member's peer address, although its certificate opens no client port.
func TestJoin_ByAPeerAddress(t *testing.T) {
	clients, peers := testpki.New(t, testpki.Cfssl), testpki.New(t, testpki.Cfssl)
	keys := slices.Concat(clients.Flags("", clients.Issue("server", testpki.Server, "127.0.0.1")), peers.Flags("peer-", peers.Issue("peer", testpki.Both, "127.0.0.1")))
	a := freeAddresses(t, 4)
	serveWith(t, keys, flags("--listen-client=%s --listen-peer=%s", a[0], a[1]))
	serveWith(t, keys, flags("--name=n2 --listen-client=%s --listen-peer=%s --join=%s", a[2], a[3], a[1]))
	put(t, grpcClient(t, "https://"+a[2], clients.Config(clients.Issue("app", testpki.Client)), "h2"), "a")
}

// Goal: a member of an older level is asked at its client port, and gets addresses that it can read.
func TestMembers_OlderOnesGetHostAndPort(t *testing.T) {
	a := freeAddresses(t, 6)
	old := serveWith(t, flags("--level=3 --listen-client=%s --listen-peer=%s", a[0], a[1]))
	put(t, grpcClient(t, a[0], nil), "a")
	serveWith(t, flags("--name=n2 --listen-client=http://%s,http://%s --listen-peer=%s --join=%s", a[2], a[3], a[4], a[0]))
	conn := grpcClient(t, a[3], nil)
	put(t, conn, "b")
	eventually(t, func(context.Context) error {
		var asked []string
		for _, m := range old.host.Status().Config.Members {
			asked = append(asked, m.ClientAddr, api.AddressOf(&m, old.guard.Dial))
		}
		if want := sorted([]string{a[0], a[0], min(a[2], a[3]), api.AtPeerPort(a[4])}); !slices.Equal(sorted(asked), want) {
			return fmt.Errorf("the members advertise and are asked at %q, want %q", asked, want)
		}
		return nil
	})
	if _, err := pb.NewClusterClient(conn).MemberAdd(t.Context(), &pb.MemberAddRequest{PeerURLs: []string{"unix://n3"}, IsLearner: true}); status.Code(err) != codes.InvalidArgument {
		t.Errorf("a member at a socket: %v", err)
	}
}

// Goal: a client that offers both protocols gets h2, and on it gRPC and HTTP, with the role of its
// certificate. Method: errors, large messages and a stream, as a reader and as a writer.
func TestHTTP2_CarriesGRPCAndJSON(t *testing.T) {
	keys, a := securetest.New(t), freeAddresses(t, 2)
	serveWith(t, flags("--tls=%s --listen-client=%s --listen-peer=%s", keys.Dir(secure.Member, "n1"), a[0], a[1]))
	as := func(role secure.Role) *tls.Config {
		return &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{keys.Issue(role, "app", nil)}}
	}
	url := "https://" + a[0]
	writer, reader := grpcClient(t, url, as(secure.Writer), "h2", "http/1.1"), grpcClient(t, url, as(secure.Reader), "h2", "http/1.1")
	put(t, writer, "a")
	watch, err := pb.NewWatchClient(reader).Watch(t.Context())
	if err == nil {
		err = watch.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("large")}}})
	}
	if _, e := watch.Recv(); err != nil || e != nil {
		t.Fatal(err, e)
	}
	large := &pb.PutRequest{Key: []byte("large"), Value: make([]byte, 1<<20)}
	if _, err := pb.NewKVClient(reader).Put(t.Context(), large); status.Code(err) != codes.PermissionDenied {
		t.Errorf("a reader's put: %v", err)
	}
	eventually(t, func(ctx context.Context) error { _, err := pb.NewKVClient(writer).Put(ctx, large); return err })
	if r, err := watch.Recv(); err != nil || len(r.Events[0].Kv.Value) != len(large.Value) {
		t.Fatal(err)
	}
	web := webClient(t, url, as(secure.Reader), "h2", "http/1.1")
	if code, _, body := ask(t, web, "POST localhost/v3/maintenance/status"); code != 200 || !strings.Contains(body, "raftTerm") {
		t.Errorf("JSON: %d %s", code, body)
	}
	if _, header, _ := ask(t, web, "POST localhost/etcdserverpb.KV/Put", "Content-Type", "application/grpc", "Te", "trailers"); header.Get("Grpc-Status") != "7" {
		t.Errorf("gRPC on the same connection: %v", header)
	}
}

// Goal: beside TLS, a plain port for metrics has them and the probes, and nothing that shows keys. A
// plain port for clients gives no role. Names in the certificate and advertised ones are good hosts.
func TestPlainPorts_BesideTLS(t *testing.T) {
	dir, a := t.TempDir(), freeAddresses(t, 4)
	certs(t, dir, "n1=127.0.0.1,*.kv.example")
	serveWith(t, flags("--tls=%s --listen-client=https://%s,http://%s --listen-peer=%s --listen-http=http://%s --advertise-client=https://front.example:1", filepath.Join(dir, "n1"), a[0], a[1], a[2], a[3]))
	metrics, client := webClient(t, a[3], nil), webClient(t, a[1], nil)
	for _, c := range []struct {
		client  *http.Client
		request string
		want    int
	}{
		{metrics, "GET pod.example/metrics", 200}, {metrics, "GET localhost/livez", 200}, {metrics, "GET localhost/version", 200},
		{metrics, "GET localhost/", 403}, {metrics, "GET localhost/events", 403}, {metrics, "GET localhost/cluster", 403},
		{metrics, "GET localhost/status", 403}, {metrics, "GET localhost/veche/v1/status", 403},
		{client, "POST front.example/v3/kv/range", 401}, {client, "POST a.kv.example/v3/kv/range", 401}, {client, "POST other.example/v3/kv/range", 421},
	} {
		if code, _, body := ask(t, c.client, c.request); code != c.want {
			t.Errorf("%s: got %d, want %d: %.200s", c.request, code, c.want, body)
		}
	}
}

// Goal: etcd's port for metrics is often open to machines that cannot reach the port for clients. In
// its place, a server shows them no keys unless it is told to.
func TestMetricsPort_AsEtcdShowsOtherMachinesNoKeys(t *testing.T) {
	for more, want := range map[string]int{"": 403, "--insecure-i-understand": 200} {
		a := freeAddresses(t, 3)
		_, port, _ := net.SplitHostPort(a[2])
		serveAs(t, &config.Config{AsEtcd: true}, flags("--listen-client-urls=http://%s --listen-peer-urls=http://%s --listen-metrics-urls=http://0.0.0.0:%s %s", a[0], a[1], port, more))
		for request, want := range map[string]int{"GET localhost/metrics": 200, "GET localhost/livez": 200, "GET localhost/cluster?once": want, "GET localhost/": want} {
			if code, _, body := ask(t, webClient(t, a[2], nil), request); code != want {
				t.Errorf("%s with %q: got %d, want %d: %.200s", request, more, code, want, body)
			}
		}
	}
}

// Goal: --cors admits the pages of its sites, and no others.
func TestCORS_AdmitsOnlyItsSites(t *testing.T) {
	a := freeAddresses(t, 2)
	serveWith(t, flags("--listen-client=%s --listen-peer=%s --cors=https://UI.example/, --host-whitelist=*", a[0], a[1]))
	for _, c := range []struct {
		method, origin string
		admitted       bool
	}{{"OPTIONS", "https://ui.example", true}, {"POST", "https://ui.example", true}, {"OPTIONS", "https://other.example", false}, {"POST", "https://other.example", false}} {
		code, header, _ := ask(t, webClient(t, a[0], nil), c.method+" any.example/v3/maintenance/status", "Origin", c.origin, "Sec-Fetch-Site", "cross-site")
		if (code == 200) != c.admitted || (header.Get("Access-Control-Allow-Origin") == c.origin) != c.admitted {
			t.Errorf("%s from %s: %d %v", c.method, c.origin, code, header)
		}
	}
}

// Goal: a self-signed certificate can be pinned: it covers the server's hosts, and outlives a restart.
func TestAutoTLS_KeepsItsCertificate(t *testing.T) {
	dir, a := t.TempDir(), freeAddresses(t, 2)
	file := filepath.Join(dir, "fixtures", "client", "cert.pem")
	var pinned *secure.Keys
	for _, start := range []string{"first start", "second start"} {
		t.Run(start, func(t *testing.T) {
			cfg, err := readSetup(&config.Config{Found: pinned == nil}, flags("--name=n1 --data-dir=%s --listen-http= --auto-tls --listen-client-urls=https://%s --listen-peer=%s", dir, a[0], a[1]), nil)
			if err != nil {
				t.Fatal(err)
			}
			m, err := startMember(t.Context(), cfg, new(securetest.Log).Logger())
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = m.leave() }()
			if pinned == nil {
				if pinned, err = secure.OpenFiles(secure.Files{Authorities: file}, nil); err != nil {
					t.Fatal(err)
				}
			}
			conn, err := cli.Dial(secure.NewContext(t.Context(), pinned), a[0])
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			put(t, conn, start)
		})
	}
}
