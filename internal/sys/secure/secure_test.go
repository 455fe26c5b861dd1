package secure

import (
	"bytes"
	"crypto/x509"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// world is an authority with the keys of some members and clients, and their log.
type world struct {
	t         testing.TB
	authority *Authority
	ca        []byte
	log       journal
}

// journal is a log in memory.
type journal struct {
	mu   sync.Mutex // guards: text
	text bytes.Buffer
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(b)
}

// take returns what was logged since the last call.
func (j *journal) take() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	defer j.text.Reset()
	return j.text.String()
}

func newWorld(t testing.TB) *world {
	w := &world{t: t}
	w.authority, w.ca = w.newAuthority()
	return w
}

func (w *world) newAuthority() (*Authority, []byte) {
	w.t.Helper()
	a, p, err := NewAuthority("prod", 365*24*time.Hour)
	if err != nil {
		w.t.Fatal(err)
	}
	return a, p.Cert
}

// issue returns the certificate of i, after change, by a.
func (w *world) issue(a *Authority, i Identity, change func(*x509.Certificate)) Pair {
	w.t.Helper()
	p, err := a.Issue(i, nil, 90*24*time.Hour)
	if err == nil && change != nil {
		var certs []*x509.Certificate
		if certs, err = ParseCertificates(p.Cert); err == nil {
			certs[0].SerialNumber = nil // a new one
			change(certs[0])
			p, _, _, err = sign(certs[0], a)
		}
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return p
}

// keys makes a directory of keys, and opens it.
func (w *world) keys(role Role, name string) *Keys {
	w.t.Helper()
	return w.open(w.dir(role, name))
}

func (w *world) dir(role Role, name string) string {
	w.t.Helper()
	dir := w.t.TempDir()
	w.write(dir, w.issue(w.authority, Identity{"prod", role, name}, nil), w.ca)
	return dir
}

func (w *world) write(dir string, p Pair, ca []byte) {
	w.t.Helper()
	for name, b := range map[string][]byte{"tls.crt": p.Cert, "tls.key": p.Key, "ca.crt": ca} {
		w.writeFile(dir, name, b)
	}
}

func (w *world) writeFile(dir, name string, b []byte) {
	w.t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) open(dir string) *Keys {
	w.t.Helper()
	k, err := Open(dir, slog.New(slog.NewTextHandler(&w.log, nil)))
	if err != nil {
		w.t.Fatal(err)
	}
	return k
}

// Goal: a connection can be asked who is there at any time, and a handshake that waits for the
// other side delays no other call. Method: a client that says nothing.
func TestConn_NobodyBeforeTheHandshake(t *testing.T) {
	k := newWorld(t).keys(Member, "n1")
	near, far := net.Pipe()
	defer far.Close()
	c := k.conn(near, x509.ExtKeyUsageClientAuth, Member, nil)
	done := make(chan error)
	go func() { _, err := c.Read(make([]byte, 1)); done <- err }()
	_, _ = far.Write([]byte{22, 3, 1}) // the handshake has begun
	if i := c.Identity(); i != (Identity{}) {
		t.Fatalf("%v is there", i)
	}
	k.reread()
	c.Close()
	if err := <-done; err == nil {
		t.Fatal("read something")
	}
}
