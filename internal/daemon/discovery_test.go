//go:build system

package daemon_test

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"veche/internal/daemon"
	"veche/internal/daemon/config"
	"veche/internal/daemon/repair"
	"veche/internal/dev/dnstest"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/service/api"
	"veche/raft"
)

// serveDNS starts the server of dnsServer. It has SRV records of one name, with the targets host0.example.test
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
	c := testbed.Processes(t, 0)
	first := c.Add("n0")
	var down atomic.Bool
	serveDNS(t, "_etcd-server-blue._tcp.example.test.", []string{first.PeerAddr(), c.Add("n1").PeerAddr(), c.Add("n2").PeerAddr()}, &down)
	const domain, name = "--discovery-srv=example.test", "--discovery-srv-name=blue"
	for args, want := range map[string]string{
		"--discovery-srv-name=red":                         "no SRV record _etcd-server-ssl-red._tcp.example.test or _etcd-server-red._tcp.example.test",
		"--initial-advertise-peer-urls=http://127.0.0.1:1": "none of them is this server's 127.0.0.1:1",
		"--initial-cluster=n0=http://127.0.0.1:1":          "exclude each other",
	} {
		asEtcd(first, daemon.Run, domain, name, args)
		first.MustExit(want)
	}
	asEtcd(first, daemon.Run, domain, name)
	first.MustLog("msg=serving")
	first.Stop()
	for _, m := range c.Members {
		asEtcd(m, daemon.Run, domain, name)
		m.MustLog("msg=serving")
	}
	named := func(context.Context) error {
		s := first.Status()
		if s.Leader.ID == 0 || len(s.Members) != 3 || slices.ContainsFunc(s.Members, func(x api.MemberReport) bool {
			return x.Learner || x.Name == "" || !strings.HasPrefix(x.Peer, "host"+x.Name[1:]+".example.test:")
		}) {
			return fmt.Errorf("the members are %+v", s.Members)
		}
		return nil
	}
	c.Await(named)
	down.Store(true)
	first.Stop()
	first.Start()
	first.MustLog("msg=serving")
	down.Store(false)
	c.Await(named)
}

// Goal: a snapshot of etcd that was restored alone on each machine does not become several clusters
// if DNS names the members.
func TestDiscovery_RefusesAnImportOfOneAmongSeveral(t *testing.T) {
	imported := &raft.Restored{Snapshot: repair.ImportBase, Hard: raft.HardState{Term: repair.ImportBase.Term}}
	for _, peers := range [][]string{{"127.0.0.1:1"}, {"127.0.0.1:1", "127.0.0.1:2"}} {
		serveDNS(t, "_etcd-server._tcp.example.test.", peers, new(atomic.Bool))
		c, err := read(&config.Config{AsEtcd: true}, flags("--name=n0 --discovery-srv=example.test --listen-peer-urls=http://127.0.0.1:1"))
		testenv.Check(t, err)
		err = daemon.CheckImported(t.Context(), c, imported)
		if (err != nil) != (len(peers) > 1) || err != nil && (!strings.Contains(err.Error(), "also names host1.example.test:2") || strings.Contains(err.Error(), "--keep-members")) { // ZooKeeper's data name no members
			t.Errorf("%d records: %v", len(peers), err)
		}
	}
}
