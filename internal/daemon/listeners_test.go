//go:build system

package daemon_test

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
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/service/api"
	"veche/transport"
)

// inOneDir makes a new directory the working directory of the test and its members, for short names of sockets.
func inOneDir(t *testing.T) testbed.Options {
	dir, program := t.TempDir(), testenv.RacingVeche(t)
	t.Setenv("GORACE", "halt_on_error=1 atexit_sleep_ms=0")
	t.Chdir(dir)
	return testbed.Options{Program: program, Starter: []string{"sh", "-c", `cd "$0" && exec "$@"`, dir}}
}

// command returns a command line for a member without the ports that the bed would give it.
func command(m *testbed.Member, verb string, args ...[]string) []string {
	return append([]string{m.Program, verb, "--name=" + m.Name, "--data-dir=" + m.Dir()}, slices.Concat(args...)...)
}

// Goal: with the certificates of each tool, every kind of listener admits who should get in, refuses
// all others before it answers, and logs why.
func TestCertificates_RefusedAtEveryListener(t *testing.T) {
	options := inOneDir(t)
	for _, shape := range testpki.Shapes {
		t.Run(shape.Name, func(t *testing.T) {
			clients, peers := testpki.New(t, shape), testpki.New(t, shape)
			c := options.Processes(t, 0)
			m := c.Add("n1")
			a := []string{m.ClientAddr(), testenv.FreeAddr(t), m.HTTPAddr(), m.PeerAddr()}
			hosts := []string{"127.0.0.1", "127.0.0.2"}
			revoked := map[*testpki.Authority]testpki.Pair{}
			for name, ca := range map[string]*testpki.Authority{"client.crl": clients, "peer.crl": peers} {
				revoked[ca] = ca.Issue("good", testpki.Client, hosts...)
				if err := os.WriteFile(name, ca.Revoke(revoked[ca]), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			m.Exec(command(m, "found", clients.Flags("", clients.Issue("n1", testpki.Server, "127.0.0.1")), peers.Flags("peer-", peers.Issue("n1", testpki.Both, "127.0.0.1")),
				flags("--listen-client-urls=https://%s,unixs://client --listen-client-http-urls=https://%s --listen-metrics-urls=https://%s --listen-peer-urls=https://%s,unixs://peer", a[0], a[1], a[2], a[3]),
				flags("--client-crl-file=client.crl --peer-crl-file=peer.crl --client-cert-allowed-hostname=127.0.0.2 --peer-cert-allowed-cn=n1,good"),
				flags("--cipher-suites=TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"))...)
			m.MustLog("msg=serving")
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
						if answered := g.knock(t, url, side.ca == peers); answered != (g.reason == "") {
							t.Fatalf("%s at %s: answered is %v", g.name, url, answered)
						}
						c.Until("the log has: "+g.reason, func() bool { return strings.Contains(m.Log(), g.reason) }) // a reason is repeated only after a minute
					}
				}
			}
			m.Stop()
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
	testenv.Check(t, err)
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
	options := inOneDir(t)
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
		all.Go(func() { t.Run(name, func(t *testing.T) { l.try(options.Processes(t, 0), root) }) })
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
func (l layout) try(c *testbed.Cluster, config *tls.Config) {
	fill := func(form string, k int) []string {
		for strings.Contains(form, "$") {
			form = strings.Replace(form, "$", testenv.FreeAddr(c), 1)
		}
		return strings.Split(strings.ReplaceAll(form, "#", fmt.Sprint(k)), ",")
	}
	client, peer := [][]string{fill(l.client, 0), fill(l.client, 1)}, [][]string{fill(l.peer, 0), fill(l.peer, 1), fill(l.peer, 2)}
	page := [][]string{fill(strings.Split(l.client, ",")[0], 8), fill(strings.Split(l.client, ",")[0], 9)}
	list := "n0=" + strings.Join(peer[0], ",n0=") + ",n1=" + strings.Join(peer[1], ",n1=")
	for k := range 2 {
		m := c.Add(fmt.Sprint("n", k))
		m.Exec(command(m, "serve", l.flags, flags("--initial-cluster=%s --listen-client-urls=%s --listen-peer-urls=%s --listen-metrics-urls=%s",
			list, strings.Join(client[k], ","), strings.Join(peer[k], ","), page[k][0]))...)
		m.MustLog("msg=serving")
	}
	for _, url := range client[0] {
		put(c, grpcClient(c, url, config, "h2"), url)
	}
	if l.users {
		enableUsers(c, grpcClient(c, client[0][0], config, "h2"))
	}
	follower := slices.IndexFunc(client, func(urls []string) (follows bool) {
		member := pb.NewMaintenanceClient(grpcClient(c, urls[0], config, "h2"))
		c.Await(func(ctx context.Context) error {
			s, err := member.Status(ctx, &pb.StatusRequest{})
			follows = s.GetLeader() != s.GetHeader().GetMemberId()
			return err
		})
		return follows
	})
	follower = max(follower, 0) // the lead may have moved between the questions
	members := pb.NewClusterClient(grpcClient(c, client[follower][0], config, "h2"))
	want := fmt.Sprint(sorted(peer[2]), sorted(nil), sorted(peer[0]), sorted(client[0]), sorted(peer[1]), sorted(client[1]))
	c.Await(func(ctx context.Context) error {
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
	seesMembers(c, webClient(c, page[follower][0], config), 2)
}

// enableUsers enables authentication, with the user root, who has no password.
func enableUsers(c *testbed.Cluster, conn *grpc.ClientConn) {
	c.Helper()
	users := pb.NewAuthClient(conn)
	c.Await(func(ctx context.Context) error { // a step that is repeated fails without harm
		_, added := users.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "root", Options: &authpb.UserAddOptions{NoPassword: true}})
		_, granted := users.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
		if _, err := users.AuthEnable(ctx, &pb.AuthEnableRequest{}); err != nil {
			return errors.Join(added, granted, err)
		}
		return nil
	})
}

// seesMembers waits until a dashboard has heard of n members.
func seesMembers(c *testbed.Cluster, web *http.Client, n int) {
	c.Helper()
	web.Timeout = time.Minute
	res, err := web.Get("http://localhost/cluster")
	testenv.Check(c, err)
	defer res.Body.Close()
	for lines := bufio.NewReader(res.Body); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			c.Fatalf("the dashboard does not hear of %d members: %v", n, err)
		}
		var frame api.FrameReport
		if json.Unmarshal([]byte(strings.TrimPrefix(line, "data:")), &frame) == nil &&
			len(slices.DeleteFunc(frame.Members, func(m api.FrameMember) bool { return m.AgeMS < 0 })) == n {
			return
		}
	}
}
