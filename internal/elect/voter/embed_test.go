package voter_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/pflag"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/host"
	"veche/internal/daemon/certstore"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/platform"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/elect/voter"
	"veche/internal/sys/secure"
	"veche/raft"
)

// embeddedConfig reads settings as veche elect does.
func embeddedConfig(args ...string) (*config.Config, error) {
	c := &config.Config{Embedded: true}
	fs := pflag.NewFlagSet("voter", pflag.ContinueOnError)
	c.Flags(fs)
	if err := fs.Parse(args); err != nil {
		return nil, err
	}
	if err := c.Load(fs); err != nil {
		return nil, err
	}
	return c, c.Check()
}

// embed has a member run a program with an embedded server. The only one of a list founds its cluster.
// The result waits until the server has started.
func embed(c *testbed.Cluster, m *testbed.Member, args ...string) func() *voter.Embedded {
	c.Helper()
	cfg, err := embeddedConfig(slices.Concat([]string{"--name", m.Name, "--data-dir", m.Dir(), "--initial-cluster", testbed.List(m)}, m.Flags, args)...)
	testenv.Check(c, err)
	var started atomic.Pointer[voter.Embedded]
	m.Call(func(ctx context.Context, on platform.Platform, log io.Writer) error {
		cfg.Found, cfg.Platform = len(cfg.Peers) == 1, on
		e, err := voter.Embed(ctx, cfg, config.NewLogger(cfg, log))
		if err != nil {
			return err
		}
		started.Store(e)
		<-ctx.Done() // the program outlives its server, so only that frees the ports
		return e.Leave()
	})
	return func() *voter.Embedded {
		c.Helper()
		c.Until("Embed has returned", func() bool { return started.Load() != nil })
		return started.Load()
	}
}

// put writes a key once the cluster has a leader.
func put(c *testbed.Cluster, conn *grpc.ClientConn, key string) {
	c.Helper()
	c.Await(func(ctx context.Context) error {
		_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte(key)})
		return err
	})
}

// Goal: an embedded server opens only the ports that were asked for, and its errors name --peers.
func TestEmbedded_Settings(t *testing.T) {
	dir := t.TempDir()
	certs, err := certstore.Open(dir)
	testenv.Check(t, err)
	a := secure.Identity{Cluster: "prod", Role: secure.Member, Name: "a"}
	testenv.Check(t, errors.Join(certs.Found("prod"), certs.Issue(a, []string{"10.0.0.1"}), certs.Share()))
	const far = "--name a --initial-cluster a=10.0.0.1:7000,b=10.0.0.2:7000 "
	for args, want := range map[string]string{
		"--name b --initial-cluster a=127.0.0.1:7000,b=127.0.0.1:7001": `"" "127.0.0.1:7001" "" ""`,
		far + "--insecure-i-understand":                                `"" ":7000" "" ""`,
		far + "--tls " + dir + "/a":                                    `"" ":7000" "" ""`,
		far + "--tls " + dir + "/a --listen-peer 10.0.0.1:1 --listen-client 10.0.0.1:2 --listen-http :3": `"10.0.0.1:2" "10.0.0.1:1" ":3" "10.0.0.1:2"`,
		far:                                   "--peers has a at 10.0.0.1:7000, which can be reached from beyond this machine and has no TLS",
		far + "--listen-peer :7000":           "--listen-peer :7000 can be reached from beyond",
		far + "--advertise-client 10.0.0.1:1": "open it with --listen-client",
		far + "--name c":                      `"c" is not in --peers, which has a, b`,
		far + "--insecure-i-understand --join 10.0.0.2:1":        "--join and --peers exclude",
		"--name a --initial-cluster a":                           `--peers: "a" must have the form`,
		"--name a --initial-cluster a --listen-peer 127.0.0.1:1": `--peers: "a" must have the form`,
	} {
		c, err := embeddedConfig(strings.Fields(args)...)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%q %q %q %q", c.ListenClient, c.ListenPeer, c.ListenHTTP, c.AdvertiseClient)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}

// Goal: three embedded servers without client ports are a cluster that each of their programs
// can use, also with TLS, and goes on when its leader leaves. Method: write and renew a
// lease through each, let the leader leave, and write through the others.
func TestEmbed_ThreeWithoutClientPorts(t *testing.T) {
	for _, withTLS := range []bool{false, true} {
		t.Run(fmt.Sprint("tls=", withTLS), func(t *testing.T) {
			testbed.Options{TLS: withTLS}.Virtual(t, 0, func(c *testbed.Cluster) {
				list := testbed.List(c.Add("a"), c.Add("b"), c.Add("c"))
				all := map[*testbed.Member]*voter.Embedded{}
				for _, m := range c.Members {
					all[m] = embed(c, m, "--initial-cluster", list)()
				}
				for m, e := range all {
					put(c, e.Conn, "before")
					c.Await(func(ctx context.Context) error { return grantAndRenew(ctx, e.Conn) })
					m.MustLog("client=none peer=" + m.PeerAddr() + " http=none")
				}
				leader := c.Members[slices.IndexFunc(c.Members, func(m *testbed.Member) bool { return all[m].Host().Status().Role == raft.Leader })]
				for _, m := range all[leader].Host().Status().Config.Members {
					if m.ClientAddr != "" {
						c.Errorf("%s advertises %s", m.Name, m.ClientAddr)
					}
				}
				leader.Stop()
				<-all[leader].Done()
				for _, m := range c.Others(leader) {
					put(c, all[m].Conn, "after")
				}
			})
		})
	}
}

// grantAndRenew returns an error unless a new lease can be renewed.
func grantAndRenew(ctx context.Context, conn *grpc.ClientConn) error {
	leases := pb.NewLeaseClient(conn)
	lease, err := leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 600})
	if err != nil {
		return err
	}
	stream, err := leases.LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: lease.ID}); err != nil {
		return err
	}
	r, err := stream.Recv()
	if err == nil && r.TTL != 600 {
		err = fmt.Errorf("renewed for %d s", r.TTL)
	}
	return err
}

// Goal: a client port that was asked for serves beside the connection within the process.
func TestEmbed_NamedClientPort(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		m := c.Add("a")
		e := embed(c, m, "--listen-client", m.ClientAddr())()
		put(c, e.Conn, "inside")
		m.Put("outside", "", 0)
		testenv.Check(c, e.Leave())
		if _, err := m.Sockets().Listen(m.ClientAddr()); err != nil {
			c.Fatalf("the port is still held: %v", err)
		}
	})
}

// Goal: an embedded server waits for the previous one of its directory, and for no other holder
// of its port. Method: start the second one while the first one runs, at its port and at another.
func TestEmbed_WaitsForItsPredecessor(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		first := c.Add("a")
		e := embed(c, first)()
		put(c, e.Conn, "kept")

		other := c.Add("a")
		other.IP = first.IP
		embed(c, other)
		refusal, _ := errors.AsType[*cli.Error](other.Exit())
		if refusal == nil || refusal.Code != cli.Usage || !strings.Contains(refusal.Text, "is in use by another program") {
			c.Fatalf("it has ended with %v", refusal)
		}
		if strings.Contains(other.Log(), "waiting") {
			c.Error("it has waited with a new directory")
		}

		ports := []string{first.PeerAddr(), first.ClientAddr()}
		for k, held := range []string{"address already in use", "is in use by another process"} {
			next := c.Add("a")
			next.IP = first.IP
			started := embed(c, next, "--data-dir", first.Dir(), "--listen-peer", ports[k])
			next.MustLog(held)
			testenv.Check(c, e.Leave())
			e = started()
			c.Await(func(ctx context.Context) error {
				r, err := pb.NewKVClient(e.Conn).Range(ctx, &pb.RangeRequest{Key: []byte("kept")})
				if err == nil && r.Count != 1 {
					c.Fatal("the key is lost")
				}
				return err
			})
		}
	})
}

// Goal: the connection outlives the restart after host.ErrSpoiled, and any other failure ends the
// server. Method: report both as the end of serving.
func TestEmbed_RestartsOnlyWhenSpoiled(t *testing.T) {
	testbed.Options{TLS: true}.Virtual(t, 0, func(c *testbed.Cluster) {
		e := embed(c, c.Add("a"))()
		put(c, e.Conn, "before")
		first := e.Host()
		e.EndServing(host.ErrSpoiled)
		c.Until("it has restarted", func() bool { return e.Host() != first })
		put(c, e.Conn, "after")

		failure := errors.New("a listener has failed")
		e.EndServing(failure)
		<-e.Done()
		if err := e.Leave(); !errors.Is(err, failure) {
			c.Errorf("it has ended with %v", err)
		}
	})
}
