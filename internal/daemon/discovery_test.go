package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"veche/cluster"
	"veche/internal/daemon/config"
	"veche/internal/daemon/repair"
	"veche/internal/dev/dnstest"
	"veche/internal/dev/testenv"
	"veche/raft"
)

// dnsServer is the address of the only name server that these tests ask.
var dnsServer atomic.Value

func TestMain(m *testing.M) {
	testenv.Isolate()
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		address, _ := dnsServer.Load().(string) // the dial fails if there is none
		return new(net.Dialer).DialContext(ctx, "udp", address)
	}}
	os.Exit(m.Run())
}

// serveDNS starts that server. It has SRV records of one name, with the targets host0.example.test
// and so on at those addresses. While down is set, it fails.
func serveDNS(t *testing.T, name string, targets []string, down *atomic.Bool) {
	t.Helper()
	t.Cleanup(func() { dnsServer.Store("") })
	dnsServer.Store(dnstest.Serve(t, func(r *dnstest.Reply) {
		switch {
		case down.Load():
			r.RCode = dnsmessage.RCodeServerFailure
		case r.Type != dnsmessage.TypeSRV:
			r.List("127.0.0.1")
		case r.Name != name:
			r.RCode = dnsmessage.RCodeNameError
		default:
			for k, at := range targets {
				r.Add(&dnsmessage.SRVResource{Target: dnsmessage.MustNewName(fmt.Sprintf("host%d.example.test.", k)), Port: netip.MustParseAddrPort(at).Port()})
			}
		}
	}))
}

// Goal: servers that know only a domain found one cluster under their own names, and restart
// without DNS. Method: three in this process, which asks a server on loopback for all names. The
// first restarts before the others have come.
func TestDiscovery_FoundsFromSRVRecords(t *testing.T) {
	ports, claims, err := cluster.HoldPorts(3)
	if err != nil {
		t.Fatal(err)
	}
	var peers []string
	for k, l := range ports {
		peers = append(peers, l.Addr().String())
		l.Close()
		defer claims[k].Close()
	}
	var down atomic.Bool
	serveDNS(t, "_etcd-server-blue._tcp.example.test.", peers, &down)
	dir := t.TempDir()
	start := func(k int, more ...string) (*member, error) {
		c, err := readSetup(&config.Config{AsEtcd: true}, append(strings.Fields(fmt.Sprintf("--name n%d --discovery-srv example.test --discovery-srv-name blue "+
			"--listen-client-urls http://127.0.0.1:0 --listen-peer-urls http://%s", k, peers[k])), append(more, "--data-dir", fmt.Sprintf("%s/%d", dir, k))...), nil)
		if err != nil {
			return nil, err
		}
		return startMember(t.Context(), c, slog.New(slog.DiscardHandler))
	}
	for args, want := range map[string]string{
		"--discovery-srv-name=red":                         "no SRV record _etcd-server-ssl-red._tcp.example.test or _etcd-server-red._tcp.example.test",
		"--initial-advertise-peer-urls=http://127.0.0.1:1": "none of them is this server's 127.0.0.1:1",
		"--initial-cluster=n0=http://127.0.0.1:1":          "exclude each other",
	} {
		if _, err := start(0, args); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("%s: %v", args, err)
		}
	}
	var running []*member
	for step, k := range []int{0, 0, 1, 2} {
		m, err := start(k)
		if err == nil && step == 0 {
			err = m.leave()
		} else if err == nil {
			running = append(running, m)
			defer func() { _ = running[k].leave() }()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	named := func(m *member) {
		t.Helper()
		for late := time.After(2 * time.Minute); ; {
			s := m.host.Status()
			if s.Leader != 0 && len(s.Config.Voters) == 3 && !slices.ContainsFunc(s.Config.Members, func(x raft.Member) bool {
				return x.Name == "" || !strings.HasPrefix(x.PeerAddr, "host"+x.Name[1:]+".example.test:")
			}) {
				return
			}
			select {
			case <-time.After(10 * time.Millisecond):
			case <-late:
				t.Fatalf("the members are %+v", s.Config)
			}
		}
	}
	named(running[0])
	down.Store(true)
	if err := running[0].leave(); err != nil {
		t.Fatal(err)
	}
	if running[0], err = start(0); err != nil {
		t.Fatal(err)
	}
	down.Store(false)
	named(running[0])
}

// Goal: a snapshot of etcd that was restored alone on each machine does not become several clusters
// if DNS names the members.
func TestDiscovery_RefusesAnImportOfOneAmongSeveral(t *testing.T) {
	imported := &raft.Restored{Snapshot: repair.ImportBase, Hard: raft.HardState{Term: repair.ImportBase.Term}}
	for _, peers := range [][]string{{"127.0.0.1:1"}, {"127.0.0.1:1", "127.0.0.1:2"}} {
		serveDNS(t, "_etcd-server._tcp.example.test.", peers, new(atomic.Bool))
		c, err := readSetup(&config.Config{AsEtcd: true}, flags("--name=n0 --discovery-srv=example.test --listen-peer-urls=http://127.0.0.1:1"), nil)
		if err != nil {
			t.Fatal(err)
		}
		err = c.checkImported(t.Context(), imported)
		if (err != nil) != (len(peers) > 1) || err != nil && (!strings.Contains(err.Error(), "also names host1.example.test:2") || strings.Contains(err.Error(), "--keep-members")) { // ZooKeeper's data name no members
			t.Errorf("%d records: %v", len(peers), err)
		}
	}
}
