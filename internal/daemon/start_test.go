package daemon

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/platform"
	"veche/internal/dev/memnet"
	"veche/internal/dev/testenv"
)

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
	synctest.Test(t, func(t *testing.T) {
		on := memnet.Loopback(t)
		taken, err := on.Listen("127.0.0.1:0")
		testenv.Check(t, err)
		defer taken.Close()
		cfg := NewSetup(&config.Config{Platform: platform.Platform{Network: on}, ListenClient: "127.0.0.1:0",
			ListenPeer: "127.0.0.1:0", ListenHTTP: taken.Addr().String()})
		var open closers
		defer open.closeAll()
		if l, err := cfg.listen(&open, &predecessor{}); err != nil || l.http.Addr().String() == cfg.ListenHTTP {
			t.Fatalf("no other port: %v", err)
		}
		cfg.Given = map[string]bool{"listen-http": true}
		if _, err := cfg.listen(&open, &predecessor{}); err == nil || !strings.Contains(err.Error(), "--listen-http "+cfg.ListenHTTP+" is in use") {
			t.Fatalf("a port that was asked for is replaced: %v", err)
		}
	})
}

// Goal: without --listen-peer a server listens at its port in the list, and at the default if that
// is free and no other server's.
func TestListen_AtTheListedPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := memnet.Loopback(t)
		const listed, usual = "127.0.0.1:1", "127.0.0.1:2"
		taken, err := on.Listen(usual)
		testenv.Check(t, err)
		listens := func(want string, others ...config.Peer) {
			t.Helper()
			c := NewSetup(&config.Config{Platform: platform.Platform{Network: on}, Name: "n1", ListenClient: "127.0.0.1:0", ListenPeer: usual, Peers: append(others, config.Peer{Name: "n1", Addr: listed})})
			var open closers
			defer open.closeAll()
			if l, err := c.listen(&open, &predecessor{}); err != nil || l.addrOf("listen-peer") != want {
				t.Errorf("it listens at %s, %v; want %s", l.addrOf("listen-peer"), err, want)
			}
		}
		listens(listed)
		taken.Close()
		listens(listed + "," + usual)
		listens(listed, config.Peer{Name: "n2", Addr: usual})
	})
}

// Goal: a server that has lost only its log, and is refused for that, keeps the values of that log.
func TestDiscardNew_KeepsEarlierValues(t *testing.T) {
	for _, earlier := range []bool{true, false} {
		dir := t.TempDir()
		cfg := NewSetup(&config.Config{DataDir: dir, Name: "n1", Peers: []config.Peer{{Name: "n1", Addr: "127.0.0.1:1"}}})
		s := &start{ctx: t.Context(), Member: &Member{cfg: cfg, Log: slog.New(slog.DiscardHandler), made: true}}
		steps := []func() error{s.identify, func() error { return os.Mkdir(filepath.Join(dir, datadir.ValuesName), 0o700) }}
		if earlier {
			slices.Reverse(steps)
		}
		err := errors.Join(steps[0](), steps[1]())
		if s.discardNew(); err != nil || datadir.Exists(dir, datadir.ValuesName) != earlier {
			t.Errorf("values from before the start: %v; error: %v", earlier, err)
		}
	}
}
