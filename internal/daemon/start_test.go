package daemon

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"veche/cluster"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
)

func TestServe_RefusesDataOfAnotherAndDataInUse(t *testing.T) {
	// A data directory is opened by its owner alone: a second process and
	// another name are refused with one sentence and exit code 2.
	dir := filepath.Join(t.TempDir(), "data")
	ports, claims, err := cluster.HoldPorts(6)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, c := range claims {
			c.Close()
		}
	})
	settings := func(name string, first int) *setup {
		c := &config.Config{Name: name, DataDir: dir, ListenClient: ports[first].Addr().String(), ListenPeer: ports[first+1].Addr().String(),
			ListenHTTP: ports[first+2].Addr().String(), InitialCluster: fmt.Sprintf("n1=%s,n2=%s", ports[1].Addr(), ports[4].Addr()),
			ElectionTimeout: cli.TimeRange{Min: 150 * time.Millisecond, Max: 300 * time.Millisecond}, Heartbeat: 50 * time.Millisecond,
			SnapshotBytes: 1 << 20, MaxLogBytes: 1 << 20, LogLevel: "error", LogFormat: "text"}
		if err := c.Check(); err != nil {
			t.Fatal(err)
		}
		return newSetup(c)
	}
	one, other := settings("n1", 0), settings("n2", 3)
	inUse := settings("n1", 0)
	for _, p := range ports {
		p.Close()
	}
	log := config.NewLogger(one.Config, os.Stderr)
	m, err := startMember(t.Context(), one, log)
	if err != nil {
		t.Fatal(err)
	}
	inUse.ListenClient, inUse.ListenPeer, inUse.ListenHTTP = other.ListenClient, other.ListenPeer, other.ListenHTTP
	_, err = startMember(t.Context(), inUse, log)
	mustRefuse(t, err, "in use")
	_, err = startMember(t.Context(), config2(other, one.ListenHTTP), log)
	mustRefuse(t, err, "is in use by another program")
	if err := m.leave(); err != nil {
		t.Fatal(err)
	}
	_, err = startMember(t.Context(), other, log)
	mustRefuse(t, err, "belongs to")
	info, err := os.Stat(dir)
	if err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the data directory has mode %v, %v; want 0700", info.Mode(), err)
	}
}

// config2 is c with another address for people.
func config2(c *setup, http string) *setup {
	d := *c.Config
	d.ListenHTTP, d.Given = http, map[string]bool{"listen-http": true}
	return newSetup(&d)
}

func mustRefuse(t *testing.T, err error, want string) {
	t.Helper()
	e, ok := err.(*cli.Error)
	if !ok || e.Code != cli.Usage || !strings.Contains(e.Text, want) || strings.Contains(e.Text, "\n") {
		t.Fatalf("got %v; want one sentence with %q and exit code 2", err, want)
	}
}

// Goal: a second server on one machine needs no port for HTTP. Method: listen twice at one
// port, which was first left to Veche and then asked for.
func TestServe_AnotherPortForHTTP(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	cfg := newSetup(&config.Config{ListenClient: "127.0.0.1:0", ListenPeer: "127.0.0.1:0", ListenHTTP: taken.Addr().String()})
	var open closers
	defer open.closeAll()
	if l, err := cfg.listen(&open, &predecessor{}); err != nil || l.http.Addr().String() == cfg.ListenHTTP {
		t.Fatalf("no other port: %v", err)
	}
	cfg.Given = map[string]bool{"listen-http": true}
	if _, err := cfg.listen(&open, &predecessor{}); err == nil || !strings.Contains(err.Error(), "--listen-http "+cfg.ListenHTTP+" is in use") {
		t.Fatalf("a port that was asked for is replaced: %v", err)
	}
}

// Goal: without --listen-peer a server listens at its port in the list, and at the default if that
// is free and no other server's.
func TestListen_AtTheListedPort(t *testing.T) {
	ports, claims, err := cluster.HoldPorts(2)
	if err != nil {
		t.Fatal(err)
	}
	defer claims[0].Close()
	defer claims[1].Close()
	listed, usual := ports[0].Addr().String(), ports[1].Addr().String()
	ports[0].Close()
	listens := func(want string, others ...config.Peer) {
		t.Helper()
		c := newSetup(&config.Config{Name: "n1", ListenClient: "127.0.0.1:0", ListenPeer: usual, Peers: append(others, config.Peer{Name: "n1", Addr: listed})})
		var open closers
		defer open.closeAll()
		if l, err := c.listen(&open, &predecessor{}); err != nil || l.addrOf("listen-peer") != want {
			t.Errorf("it listens at %s, %v; want %s", l.addrOf("listen-peer"), err, want)
		}
	}
	listens(listed)
	ports[1].Close()
	listens(listed + "," + usual)
	listens(listed, config.Peer{Name: "n2", Addr: usual})
}
