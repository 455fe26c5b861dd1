// Package securetest tests that a listener refuses all clients that have no business there.
package securetest

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"veche/internal/sys/secure"
)

const (
	// patience bounds every wait; a test that passes never needs all of it.
	patience = 20 * time.Second
	valid    = 30 * 24 * time.Hour
)

// Cluster is the authority of a cluster, which is called prod.
type Cluster struct {
	t       testing.TB
	cert    *x509.Certificate
	key     any
	ca, crl []byte
	removed tls.Certificate // was revoked
}

// New returns a new authority.
func New(t testing.TB) *Cluster {
	t.Helper()
	_, p, err := secure.NewAuthority("prod", valid)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		t.Fatal(err)
	}
	c := &Cluster{t: t, cert: pair.Leaf, key: pair.PrivateKey, ca: p.Cert}
	c.removed = c.Issue(secure.Member, "n9", nil)
	list, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
		Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour),
		RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: c.removed.Leaf.SerialNumber, RevocationTime: time.Now()}},
	}, c.cert, pair.PrivateKey.(*ecdsa.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}
	c.crl = pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: list})
	return c
}

// Issue returns a certificate for a member or client, after change, which may be nil.
func (c *Cluster) Issue(role secure.Role, name string, change func(*x509.Certificate)) tls.Certificate {
	c.t.Helper()
	t := &x509.Certificate{
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(valid),
		URIs:        []*url.URL{secure.Identity{Cluster: "prod", Role: role, Name: name}.URI()},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	if change != nil {
		change(t)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		c.t.Fatal(err)
	}
	der, err := x509.CreateCertificate(rand.Reader, t, c.cert, &key.PublicKey, c.key)
	if err != nil {
		c.t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		c.t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// Dir makes a directory of keys for a member or client.
func (c *Cluster) Dir(role secure.Role, name string) string {
	c.t.Helper()
	cert := c.Issue(role, name, nil)
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err != nil {
		c.t.Fatal(err)
	}
	dir := c.t.TempDir()
	for name, b := range map[string][]byte{
		"tls.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}),
		"tls.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"ca.crt":  c.ca, "ca.crl": c.crl,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
	return dir
}

// Log is a log in memory.
type Log struct {
	mu   sync.Mutex // guards: text
	text bytes.Buffer
}

func (l *Log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// String returns all that was logged.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Logger returns a logger that writes to l.
func (l *Log) Logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// Port is a listener with keys of the cluster.
type Port struct {
	Addr    string
	Members bool          // only members may connect
	Log     func() string // all that its server has logged
}

// visitor is who must not get in.
type visitor struct {
	name   string
	config *tls.Config // nil for one without TLS
	member bool        // only a port for members refuses it
	mute   bool        // the listener just closes the connection
	reason string      // in the log
}

func (c *Cluster) visitors() []visitor {
	with := func(cert tls.Certificate) *tls.Config {
		return &tls.Config{GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil }}
	}
	issue := func(change func(*x509.Certificate)) *tls.Config { return with(c.Issue(secure.Member, "n2", change)) }
	old := func(version uint16, suites ...uint16) *tls.Config {
		cfg := with(c.Issue(secure.Member, "n2", nil))
		cfg.MinVersion, cfg.MaxVersion, cfg.CipherSuites = version, version, suites
		return cfg
	}
	self := c.Issue(secure.Member, "n2", nil)
	der, err := x509.CreateCertificate(rand.Reader, self.Leaf, self.Leaf, self.Leaf.PublicKey, self.PrivateKey)
	if err != nil {
		c.t.Fatal(err)
	}
	self.Certificate[0] = der
	// A chain that no handshake needs.
	long := c.Issue(secure.Member, "n2", nil)
	for range 100 {
		long.Certificate = append(long.Certificate, long.Certificate[0])
	}
	const unknown, version = "an authority that is not in ca.crt", "speaks TLS 1.3"
	return []visitor{
		{name: "wrong authority", config: with(New(c.t).Issue(secure.Member, "n2", nil)), reason: unknown},
		{name: "self-signed", config: with(self), reason: unknown},
		{name: "wrong cluster", config: issue(func(t *x509.Certificate) { t.URIs[0].Host = "test" }), reason: "for this cluster (it is for test, and this is prod)"},
		{name: "removed member", config: with(c.removed), reason: "was revoked"},
		{name: "expired", config: issue(func(t *x509.Certificate) { t.NotAfter = time.Now().Add(-time.Minute) }), reason: "make a new one (it was valid until"},
		{name: "not yet valid", config: issue(func(t *x509.Certificate) { t.NotBefore = time.Now().Add(time.Minute) }), reason: "compare the clocks"},
		{name: "no URI", config: issue(func(t *x509.Certificate) { t.URIs = nil }), reason: "needs one URI"},
		{name: "URI without a role", config: issue(func(t *x509.Certificate) { t.URIs[0].Path = "/n2" }), reason: "needs one URI"},
		{name: "two URIs", config: issue(func(t *x509.Certificate) { t.URIs = append(t.URIs, t.URIs[0]) }), reason: "needs one URI"},
		{name: "wrong usage", config: issue(func(t *x509.Certificate) { t.ExtKeyUsage = t.ExtKeyUsage[1:] }), reason: "members need the usages"},
		{name: "long chain", config: with(long), mute: true, reason: "more than a handshake needs"},
		{name: "client certificate", config: with(c.Issue(secure.Operator, "anna", nil)), member: true, reason: "make a certificate for a member (it is that of operator anna)"},
		{name: "no certificate", config: &tls.Config{}, member: true, reason: "give both sides keys"},
		{name: "TLS 1.0", config: old(tls.VersionTLS10), reason: version},
		{name: "TLS 1.1", config: old(tls.VersionTLS11), reason: version},
		{name: "TLS 1.2 with CBC", config: old(tls.VersionTLS12, tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA), reason: version},
		{name: "TLS 1.2 with RC4", config: old(tls.VersionTLS12, tls.TLS_ECDHE_ECDSA_WITH_RC4_128_SHA), reason: version},
		{name: "no TLS", mute: true, reason: "give it keys of this cluster"},
	}
}

// Refuses tests that a port refuses all who have no business there, tells them so before it
// reads a request, and logs what to do.
func (c *Cluster) Refuses(t *testing.T, p Port) {
	for _, v := range c.visitors() {
		if v.member && !p.Members {
			continue
		}
		t.Run(v.name, func(t *testing.T) {
			for _, protocol := range []string{"h2", "http/1.1"} {
				got, err := v.ask(t, p.Addr, protocol)
				if v.config == nil && strings.Contains(string(got), " 400 ") {
					continue // HTTP without TLS learns why
				}
				if len(got) > 0 || err == nil || !v.mute && !strings.Contains(err.Error(), "remote error") {
					t.Fatalf("by %s: was answered %q, %v", protocol, got, err)
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			tick := time.NewTicker(time.Millisecond)
			defer tick.Stop()
			for !strings.Contains(p.Log(), v.reason) {
				select {
				case <-tick.C:
				case <-ctx.Done():
					t.Fatalf("the log does not say %q:\n%s", v.reason, p.Log())
				}
			}
		})
	}
}

// ask sends a request, and returns what comes back.
func (v *visitor) ask(t *testing.T, addr, protocol string) ([]byte, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))
	if v.config != nil {
		cfg := v.config.Clone()
		cfg.InsecureSkipVerify, cfg.NextProtos = true, []string{protocol}
		conn = tls.Client(conn, cfg)
	}
	request := "GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n"
	if protocol == "h2" {
		request = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	}
	if _, err := conn.Write([]byte(request)); err != nil {
		return nil, err
	}
	b := make([]byte, 100)
	n, err := conn.Read(b)
	return b[:n], err
}
