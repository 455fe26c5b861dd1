//go:build system

package veche

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"veche/internal/dev/testenv"
)

// sharedPort is the part of a port whose connections begin with the byte 'R'. As with many programs' own, its Close
// does not end Accept.
type sharedPort struct {
	net.Listener
	accepted, closed atomic.Int64
}

func (p *sharedPort) Accept() (net.Conn, error) {
	for {
		conn, err := p.Listener.Accept()
		if err != nil {
			return nil, err
		}
		var first [1]byte
		if _, err := io.ReadFull(conn, first[:]); err == nil && first[0] == 'R' {
			p.accepted.Add(1)
			return conn, nil
		}
		conn.Close()
	}
}

func (p *sharedPort) Close() error { p.closed.Add(1); return nil }

// Goal: members replicate, fail over and stop on a port that they share, with the program's own TLS.
func TestConfig_ListenerAndDial(t *testing.T) {
	t.Parallel()
	keys := httptest.NewTLSServer(nil) // only for its certificate
	keys.Close()
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: x509.NewCertPool()}}
	dialer.Config.RootCAs.AddCert(keys.Certificate())
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, "tcp", address)
		if err == nil {
			_, err = conn.Write([]byte{'R'})
		}
		return conn, err
	}
	w, ports := bed.Real(t, "a b c"), map[string]*sharedPort{}
	for name, address := range w.Peers {
		l, err := tls.Listen("tcp", address, &tls.Config{Certificates: keys.TLS.Certificates})
		succeed(t, err)
		defer l.Close()
		ports[name] = &sharedPort{Listener: l}
		w.Open(name, &list{}, Config{Listener: ports[name], Dial: dial})
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, n := range w.Nodes {
		_, err := n.Propose(ctx, make([]byte, 1<<20))
		succeed(t, err)
	}
	if !testenv.Await(time.Minute, time.Millisecond, func() bool { return w.Nodes["a"].Transfer(ctx, "a") == nil }) {
		t.Fatal("a does not lead")
	}
	succeed(t, w.Nodes["a"].Close(ctx))
	count, err := w.Nodes["b"].Propose(ctx, nil)
	if a := ports["a"]; count != 4 || a.accepted.Load() == 0 || a.closed.Load() != 1 {
		t.Errorf("%v commands, %v; a has accepted %d, closed %d", count, err, a.accepted.Load(), a.closed.Load())
	}
}

// Goal: a listener whose reach is unknown needs Insecure, and a failed Open leaves it to the program.
func TestConfig_ListenerOfUnknownReach(t *testing.T) {
	t.Parallel()
	w := bed.Real(t, "a")
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	succeed(t, err)
	defer l.Close()
	port := &sharedPort{Listener: l}
	for want, cfg := range map[string]Config{
		"or Config.Insecure":       {Found: true, Listener: port},
		"both Listen and Listener": {Found: true, Listener: port, Insecure: true, Listen: w.Peers["a"]},
	} {
		if _, err := w.TryOpen("data", "a", w.Peers, nil, cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	w.Open("a", nil, Config{Found: true, Listener: port, Insecure: true})
	if port.closed.Load() != 0 {
		t.Error("a failed Open has closed the listener")
	}
}
