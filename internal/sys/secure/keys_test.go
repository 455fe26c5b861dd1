package secure

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"veche/internal/sys/keyfile"
)

// revoke returns the file ca.crl with the certificates of pairs.
func (w *world) revoke(a *Authority, pairs ...Pair) []byte {
	w.t.Helper()
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	for _, p := range pairs {
		certs, err := ParseCertificates(p.Cert)
		if err != nil {
			w.t.Fatal(err)
		}
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: certs[0].SerialNumber, RevocationTime: time.Now()})
	}
	der, err := x509.CreateRevocationList(rand.Reader, list, a.cert, a.key)
	if err != nil {
		w.t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})
}

// link is a connection over net.Pipe between two members, which can live in a synctest bubble.
type link struct{ server, client net.Conn }

func connect(t *testing.T, server, client *Keys) *link {
	t.Helper()
	near, far := net.Pipe()
	l := &link{server.conn(near, x509.ExtKeyUsageClientAuth, Member, nil), client.conn(far, x509.ExtKeyUsageServerAuth, Member, nil)}
	t.Cleanup(func() { l.server.Close(); l.client.Close() })
	if err := l.use(); err != nil {
		t.Fatal(err)
	}
	return l
}

// use sends a byte.
func (l *link) use() error {
	wrote := make(chan error, 1)
	go func() { _, err := l.client.Write([]byte{1}); wrote <- err }()
	_, err := io.ReadFull(l.server, make([]byte, 1))
	if err != nil {
		l.server.Close()
	}
	return errors.Join(err, <-wrote)
}

// reread reads the files of all as often as it takes to use newer ones.
func reread(all ...*Keys) {
	for range 2 {
		for _, k := range all {
			k.reread()
		}
	}
}

// Goal: an authority is replaced without a break: as long as both are trusted, connections by the
// old one stay and new ones work; then those by the old one are closed. Method: two members.
func TestKeys_AuthoritiesOverlap(t *testing.T) {
	w := newWorld(t)
	next, nextCA := w.newAuthority()
	both := append(bytes.Clone(w.ca), nextCA...)
	dir1, dir2 := w.dir(Member, "n1"), w.dir(Member, "n2")
	n1, n2 := w.open(dir1), w.open(dir2)
	old := connect(t, n1, n2)

	w.writeFile(dir1, "ca.crt", both)
	w.write(dir2, w.issue(next, n2.Self(), nil), both)
	reread(n1, n2)
	if err := old.use(); err != nil {
		t.Fatal(err)
	}
	between := connect(t, n1, n2)
	connect(t, n2, n1)

	w.write(dir1, w.issue(next, n1.Self(), nil), nextCA)
	w.writeFile(dir2, "ca.crt", nextCA)
	reread(n1)
	if err := old.use(); err == nil || !strings.Contains(w.log.take(), "closes a connection") {
		t.Fatalf("a connection by the old authority stays: %v", err)
	}
	if err := between.use(); err != nil {
		t.Fatal(err)
	}
	reread(n2)
	connect(t, n1, n2)
}

// Goal: files that cannot be used leave the previous ones in use, and the log says what is wrong,
// but not at once, since they may be about to be completed. Method: each kind of mistake.
func TestKeys_BrokenFilesChangeNothing(t *testing.T) {
	w := newWorld(t)
	a, ca := w.newAuthority()
	other := w.issue(w.authority, Identity{"prod", Member, "n1"}, nil)
	tests := []struct {
		name, file string
		content    []byte // nil removes the file
		says       string
	}{
		{"half a pair", "tls.crt", other.Cert, "private key does not match"},
		{"half a file", "tls.key", other.Key[:80], "tls.key"},
		{"no file", "tls.crt", nil, "no such file"},
		{"no authority", "ca.crt", []byte("\n"), "no certificate in PEM form"},
		{"another authority", "ca.crt", ca, "not in ca.crt"},
		{"a list of another authority", "ca.crl", w.revoke(a, other), "add the authority"},
		{"no list", "ca.crl", []byte("none"), "no list in PEM form"},
		{"a large file", "ca.crl", make([]byte, fileMax+1), "more than"},
		{"a secret as a token", "tokens", []byte("\n s3cret writer job"), "line 2"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := w.dir(Member, "n1")
			k := w.open(dir)
			before := k.current.Load()
			if tt.content != nil {
				w.writeFile(dir, tt.file, tt.content)
			} else if err := os.Remove(filepath.Join(dir, tt.file)); err != nil {
				t.Fatal(err)
			}
			w.log.take()
			k.reread()
			if said := w.log.take(); said != "" {
				t.Errorf("after one reading: %s", said)
			}
			reread(k)
			if said := w.log.take(); strings.Count(said, "\n") != 1 || !strings.Contains(said, tt.says) || strings.Contains(said, "s3cret") {
				t.Errorf("said %q", said)
			}
			if k.current.Load() != before {
				t.Error("uses them")
			}
			if _, err := Open(dir, nil); err == nil || !strings.Contains(err.Error(), tt.says) {
				t.Errorf("a start says %v", err)
			}
		})
	}
	dir := w.dir(Member, "n1")
	k := w.open(dir)
	w.write(dir, w.issue(w.authority, Identity{"prod", Member, "n2"}, nil), w.ca)
	if reread(k); k.Self().Name != "n1" || !strings.Contains(w.log.take(), "that of member n2") {
		t.Error("n1 has become n2")
	}
}

// Goal: a volume of Kubernetes, which replaces all files by one symlink, is followed. Method: the
// same links.
func TestKeys_SymlinkSwap(t *testing.T) {
	w := newWorld(t)
	dir := t.TempDir()
	link := func(to string) {
		if err := errors.Join(os.Symlink(to, filepath.Join(dir, "..tmp")), os.Rename(filepath.Join(dir, "..tmp"), filepath.Join(dir, "..data"))); err != nil {
			t.Fatal(err)
		}
	}
	link(w.dir(Member, "n1"))
	for _, name := range fileNames[:revokedFile] {
		if err := os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	k := w.open(dir)
	before := k.current.Load()
	link(w.dir(Member, "n1"))
	if reread(k); k.current.Load() == before {
		t.Fatal("uses the old ones")
	}
}

// Goal: a connection ends within a minute after its certificate was revoked or has expired, or
// the authority's has, and says why; others stay. Method: virtual time.
func TestWatch_ClosesWhatIsNoLongerValid(t *testing.T) {
	ending := func(t *testing.T, w *world, valid time.Duration) Pair {
		return w.issue(w.authority, Identity{"prod", Member, "n2"}, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(valid) })
	}
	for _, tt := range []struct {
		name  string
		valid time.Duration
		end   func(w *world, dir string, n2 Pair)
		says  string
	}{
		{"revoked", time.Hour, func(w *world, dir string, n2 Pair) { w.writeFile(dir, "ca.crl", w.revoke(w.authority, n2)) }, "was revoked"},
		{"expired", time.Hour, func(*world, string, Pair) { <-time.After(time.Hour) }, "has expired"},
		{"authority expired", 3 * time.Hour, func(*world, string, Pair) { <-time.After(2 * time.Hour) }, "but its authority is not"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				a, p, err := NewAuthority("prod", 2*time.Hour)
				if err != nil {
					t.Fatal(err)
				}
				w.authority, w.ca = a, p.Cert
				dir1, dir2 := w.dir(Member, "n1"), t.TempDir()
				pair := ending(t, w, tt.valid)
				w.write(dir2, pair, w.ca)
				n1, n2, n3 := w.open(dir1), w.open(dir2), w.keys(Member, "n3")
				ctx, cancel := context.WithCancel(t.Context())
				var watching sync.WaitGroup
				defer watching.Wait()
				defer cancel()
				watching.Go(func() { n1.Watch(ctx) })
				l, other := connect(t, n1, n2), connect(t, n1, n3)
				<-time.After(10 * time.Minute)
				if err := l.use(); err != nil {
					t.Fatal(err)
				}
				tt.end(w, dir1, pair)
				<-time.After(time.Minute)
				said := w.log.take()
				if err := l.use(); err == nil || !strings.Contains(said, tt.says) {
					t.Errorf("%v; said %s", err, said)
				}
				if err := other.use(); (err != nil) != (tt.name == "authority expired") {
					t.Errorf("the other connection: %v", err)
				}
			})
		})
	}
}

// Goal: the log says every day that a certificate expires, and the certificate is still usable
// then. Method: a month in virtual time.
func TestWatch_WarnsBeforeTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		dir := t.TempDir()
		w.write(dir, w.issue(w.authority, Identity{"prod", Member, "n1"}, func(c *x509.Certificate) {
			c.NotBefore, c.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().Add(30*24*time.Hour)
		}), w.ca)
		k := w.open(dir)
		var warned []string
		for day := range 30 {
			if k.reread(); strings.Contains(w.log.take(), "tls.crt expires at") {
				warned = append(warned, fmt.Sprint(day))
			}
			<-time.After(24 * time.Hour)
		}
		if len(warned) != 13 || warned[0] != "17" {
			t.Fatalf("warned on the days %v", warned)
		}
		if _, err := Open(dir, nil); err != nil {
			t.Fatalf("does not start with an expired certificate, for which a newer one may come: %v", err)
		}
	})
}

// Goal: strangers cannot fill the log, nor hide what others do wrong. Method: errors from many
// addresses, with details that differ.
func TestSay_IsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		k := w.keys(Member, "n1")
		for n := range 10_000 {
			k.say("no TLS connection", explainHandshake(fmt.Errorf("tls: version %d", n), errOldTLS), fmt.Sprintf("10.0.%d.%d:9", n/250, n%250))
		}
		if lines := strings.Count(w.log.take(), "\n"); lines != quietMax+1 {
			t.Errorf("%d lines", lines)
		}
		k.say("no TLS connection", errRevoked, "10.1.1.1:9")
		k.say("no TLS connection", errRevoked, "10.1.1.1:10")
		if said := w.log.take(); strings.Count(said, "\n") != 1 || !strings.Contains(said, "revoked") {
			t.Errorf("said %q", said)
		}
		<-time.After(sayEvery)
		k.say("no TLS connection", errRevoked, "10.1.1.1:10")
		if said := w.log.take(); !strings.Contains(said, "revoked") || len(k.quiet) != 1 {
			t.Errorf("said %q, remembers %d", said, len(k.quiet))
		}
	})
}

// Goal: connections may open and close at any moment while keys change, and none is forgotten or
// kept. Method: many at once, for the race detector.
func TestKeys_ChangeWhileConnectionsComeAndGo(t *testing.T) {
	w := newWorld(t)
	dir := w.dir(Member, "n1")
	n1, n2 := w.open(dir), w.keys(Member, "n2")
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 25 {
				near, far := net.Pipe()
				server, client := n1.conn(near, x509.ExtKeyUsageClientAuth, Member, nil), n2.conn(far, x509.ExtKeyUsageServerAuth, Member, nil)
				var both sync.WaitGroup
				both.Go(func() { server.Read(make([]byte, 1)); server.Close() })
				both.Go(func() { client.Write([]byte{1}) })
				both.Go(func() { _ = n1.VerifyMember(server, "n2"); client.Close() })
				both.Wait()
			}
		})
	}
	for range 20 {
		w.write(dir, w.issue(w.authority, n1.Self(), nil), w.ca)
		reread(n1, n2)
	}
	all.Wait()
	if len(n1.conns)+len(n2.conns) > 0 {
		t.Fatalf("%d connections are kept", len(n1.conns)+len(n2.conns))
	}
}

// Goal: a token lets its owner in, in any form of the file that people make. Method: some lines.
func TestToken(t *testing.T) {
	w := newWorld(t)
	dir := w.dir(Member, "n1")
	secret, line := NewToken(Writer, "job")
	w.writeFile(dir, "tokens", []byte("# ours\r\n\n  "+strings.ReplaceAll(line, " ", "\t")))
	k := w.open(dir)
	if got := k.Token(secret); got != (Identity{"prod", Writer, "job"}) {
		t.Fatalf("it is that of %v", got)
	}
	if k.Token("") != (Identity{}) || k.Token(secret+"x") != (Identity{}) {
		t.Fatal("a wrong secret lets a client in")
	}
	empty := "writer all e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855\n"
	for _, bad := range []string{empty, line + line, "member" + line[len("writer"):], line[:len(line)-3], strings.TrimSpace(line) + "00", strings.TrimSpace(line) + " x"} {
		if _, err := parseTokens([]byte(bad), "prod"); err == nil {
			t.Errorf("accepts %q", bad)
		}
	}
}

// An empty ca.crl, as release a1b0932 wrote it or a failed copy leaves it, opens with a warning. What
// veche certs writes after the authority of the last list was removed causes none.
func TestKeys_EmptyRevocationsAreReported(t *testing.T) {
	for text, warns := range map[string]bool{"": true, keyfile.NoLists: false} {
		w := newWorld(t)
		dir := w.dir(Member, "n1")
		w.writeFile(dir, "ca.crl", []byte(text))
		w.open(dir)
		if said := w.log.take(); strings.Contains(said, "revocation list is empty") != warns {
			t.Errorf("with %q the log has %q", text, said)
		}
	}
}

// A running server keeps its revocations if a failed copy empties ca.crl. If the file is removed,
// they end, and the log says so.
func TestKeys_EmptiedRevocationsStay(t *testing.T) {
	w := newWorld(t)
	dir := w.dir(Member, "n1")
	w.writeFile(dir, "ca.crl", w.revoke(w.authority, w.issue(w.authority, Identity{"prod", Member, "n2"}, nil)))
	k := w.open(dir)
	check := func(revoked int, says string) {
		t.Helper()
		k.reread()
		k.reread()
		if got, said := len(k.current.Load().revoked), w.log.take(); got != revoked || !strings.Contains(said, says) {
			t.Fatalf("%d certificates are revoked, and the log has %q", got, said)
		}
	}
	w.writeFile(dir, "ca.crl", nil)
	check(1, "ca.crl: it is empty")
	if err := os.Remove(filepath.Join(dir, "ca.crl")); err != nil {
		t.Fatal(err)
	}
	check(0, "revoke fewer certificates")
}
