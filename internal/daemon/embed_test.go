package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"veche/cluster"
	"veche/host"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/raft"
	"veche/secure"
	"veche/secure/securetest"
)

// embeddedConfig reads settings as veche elect does.
func embeddedConfig(args ...string) (*config.Config, error) {
	c := &config.Config{Embedded: true}
	fs := pflag.NewFlagSet("voter", pflag.ContinueOnError)
	c.Flags(fs)
	if err := fs.Parse(args); err != nil {
		return nil, err
	}
	if err := c.Load(fs, func(string) (string, bool) { return "", false }); err != nil {
		return nil, err
	}
	return c, c.Check()
}

// freeAddresses returns addresses that no other test takes.
func freeAddresses(t *testing.T, n int) (addrs []string) {
	t.Helper()
	ports, claims, err := cluster.HoldPorts(n)
	if err != nil {
		t.Fatal(err)
	}
	for k, p := range ports {
		addrs = append(addrs, p.Addr().String())
		p.Close()
		t.Cleanup(func() { claims[k].Close() })
	}
	return addrs
}

// embed starts a server that leaves with the test. The only one of a list founds its cluster.
func embed(t *testing.T, log *securetest.Log, args ...string) *Embedded {
	t.Helper()
	cfg, err := embeddedConfig(args...)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Found = len(cfg.Peers) == 1
	e, err := Embed(t.Context(), cfg, log.Logger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Leave() })
	return e
}

// eventually fails the test unless try succeeds at some time.
func eventually(t *testing.T, try func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for err := try(ctx); err != nil; err = try(ctx) {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			t.Fatal(err)
		}
	}
}

// put writes a key once the cluster has a leader.
func put(t *testing.T, conn *grpc.ClientConn, key string) {
	t.Helper()
	eventually(t, func(ctx context.Context) error {
		_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte(key)})
		return err
	})
}

// Goal: an embedded server opens only the ports that were asked for, and its errors name --peers.
func TestEmbedded_Settings(t *testing.T) {
	dir := t.TempDir()
	certs(t, dir, "a=10.0.0.1")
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
			addrs, keys := freeAddresses(t, 3), securetest.New(t)
			var logs [3]securetest.Log
			var all []*Embedded
			for k, name := range []string{"a", "b", "c"} {
				args := []string{"--name", name, "--data-dir", t.TempDir(), "--initial-cluster", fmt.Sprintf("a=%s,b=%s,c=%s", addrs[0], addrs[1], addrs[2])}
				if withTLS {
					args = append(args, "--tls", keys.Dir(secure.Member, name))
				}
				all = append(all, embed(t, &logs[k], args...))
			}
			for k, e := range all {
				put(t, e.Conn, "before")
				eventually(t, func(ctx context.Context) error { return grantAndRenew(ctx, e.Conn) })
				if text := logs[k].String(); !strings.Contains(text, "client=none peer="+addrs[k]+" http=none") {
					t.Errorf("its ports are not in its log:\n%s", text)
				}
			}
			leader := -1
			eventually(t, func(context.Context) error {
				if leader = slices.IndexFunc(all, func(e *Embedded) bool { return e.member.Load().host.Status().Role == raft.Leader }); leader < 0 {
					return errors.New("no leader")
				}
				return nil
			})
			for _, m := range all[leader].member.Load().host.Status().Config.Members {
				if m.ClientAddr != "" {
					t.Errorf("%s advertises %s", m.Name, m.ClientAddr)
				}
			}
			if err := all[leader].Leave(); err != nil {
				t.Fatal(err)
			}
			<-all[leader].Done()
			for _, e := range slices.Delete(all, leader, leader+1) {
				put(t, e.Conn, "after")
			}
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
	addrs := freeAddresses(t, 2)
	e := embed(t, &securetest.Log{}, "--name", "a", "--data-dir", t.TempDir(), "--initial-cluster", "a="+addrs[0], "--listen-client", addrs[1])
	conn, err := cli.Dial(t.Context(), addrs[1])
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	put(t, e.Conn, "inside")
	put(t, conn, "outside")
	if err := e.Leave(); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", addrs[1])
	if err != nil {
		t.Fatalf("the port is still held: %v", err)
	}
	l.Close()
}

// Goal: an embedded server waits for the previous one of its directory, and for no other holder
// of its port. Method: start the second one while the first one runs, at its port and at another.
func TestEmbed_WaitsForItsPredecessor(t *testing.T) {
	addrs, dir := freeAddresses(t, 2), t.TempDir()
	args := []string{"--name", "a", "--data-dir", dir, "--initial-cluster", "a=" + addrs[0]}
	first := embed(t, &securetest.Log{}, args...)
	put(t, first.Conn, "kept")

	var log securetest.Log
	other, err := embeddedConfig(append(args, "--data-dir", filepath.Join(dir, "other"))...)
	if err != nil {
		t.Fatal(err)
	}
	_, err = Embed(t.Context(), other, log.Logger())
	if mustRefuse(t, err, "is in use by another program"); strings.Contains(log.String(), "waiting") {
		t.Errorf("it has waited with a new directory:\n%s", &log)
	}

	for k, held := range []string{"address already in use", "is in use by another process"} {
		var log securetest.Log
		left := make(chan error)
		go func(previous *Embedded) {
			for !strings.Contains(log.String(), held) && t.Context().Err() == nil {
				<-time.After(time.Millisecond)
			}
			left <- previous.Leave()
		}(first)
		first = embed(t, &log, append(args, "--listen-peer", addrs[k])...)
		if err := <-left; err != nil {
			t.Fatal(err)
		}
		eventually(t, func(ctx context.Context) error {
			r, err := pb.NewKVClient(first.Conn).Range(ctx, &pb.RangeRequest{Key: []byte("kept")})
			if err == nil && r.Count != 1 {
				t.Fatal("the key is lost")
			}
			return err
		})
	}
}

// Goal: the connection outlives the restart after host.ErrSpoiled, and any other failure ends the
// server. Method: report both as the end of serving.
func TestEmbed_RestartsOnlyWhenSpoiled(t *testing.T) {
	e := embed(t, &securetest.Log{}, "--name", "a", "--data-dir", t.TempDir(), "--initial-cluster", "a="+freeAddresses(t, 1)[0],
		"--tls", securetest.New(t).Dir(secure.Member, "a"))
	put(t, e.Conn, "before")
	first := e.member.Load()
	first.served <- host.ErrSpoiled
	eventually(t, func(context.Context) error {
		if e.member.Load() == first {
			return errors.New("it has not restarted")
		}
		return nil
	})
	put(t, e.Conn, "after")

	failure := errors.New("a listener has failed")
	e.member.Load().served <- failure
	<-e.Done()
	if err := e.Leave(); !errors.Is(err, failure) {
		t.Errorf("it has ended with %v", err)
	}
}

func TestEmbedded_LimitsTheGrowthOfTheTimeout(t *testing.T) {
	for limit, want := range map[time.Duration]raft.Duration{0: raft.DefaultTimeoutLimit, time.Second: raft.Second, time.Hour: raft.DefaultTimeoutLimit} {
		if got := newSetup(&config.Config{TimeoutLimit: limit}).timeoutLimit(); got != want {
			t.Errorf("with the limit %v it grows up to %v", limit, time.Duration(got))
		}
	}
}
