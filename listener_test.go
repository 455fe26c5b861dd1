//go:build system

package veche

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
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
	conns            chan net.Conn
	accepted, closed atomic.Int64
}

// share sorts the connections of l until the test ends. Each has a goroutine, so that none waits for the handshake of
// another.
func share(t *testing.T, l net.Listener) *sharedPort {
	p := &sharedPort{Listener: l, conns: make(chan net.Conn)}
	t.Cleanup(func() { l.Close() })
	sort := func(conn net.Conn) {
		var first [1]byte
		if _, err := io.ReadFull(conn, first[:]); err == nil && first[0] == 'R' {
			select {
			case p.conns <- conn:
				p.accepted.Add(1)
				return
			case <-t.Context().Done():
			}
		}
		conn.Close()
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go sort(conn)
		}
	}()
	return p
}

func (p *sharedPort) Accept() (net.Conn, error) { return <-p.conns, nil }
func (p *sharedPort) Close() error              { p.closed.Add(1); return nil }

// selfSigned returns the settings of a client and server that trust each other's key on loopback.
func selfSigned(t *testing.T) *tls.Config {
	public, private, err := ed25519.GenerateKey(nil)
	succeed(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	succeed(t, err)
	leaf, err := x509.ParseCertificate(der)
	succeed(t, err)
	own := tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}
	c := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{own}}
	c.RootCAs.AddCert(leaf)
	return c
}

// Goal: members replicate, fail over and stop on a port that they share, with the program's own TLS.
func TestConfig_ListenerAndDial(t *testing.T) {
	t.Parallel()
	dialer := tls.Dialer{Config: selfSigned(t)}
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, "tcp", address)
		if err == nil {
			_, err = conn.Write([]byte{'R'})
		}
		return conn, err
	}
	w, ports := bed.Real(t, "a b c"), map[string]*sharedPort{}
	for name, address := range w.Peers {
		l, err := tls.Listen("tcp", address, dialer.Config)
		succeed(t, err)
		ports[name] = share(t, l)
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
	port := share(t, l)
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
