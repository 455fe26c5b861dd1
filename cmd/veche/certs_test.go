package main

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"veche/internal/dev/memnet"
	"veche/internal/dev/testbed"
	"veche/internal/sys/secure"
)

// certs runs veche certs in dir, and returns what it prints for programs.
func certs(t *testing.T, dir string, args ...string) string {
	t.Helper()
	var out, errs bytes.Buffer
	if code := run(t.Context(), append([]string{"certs", "--dir", dir}, args...), &out, &errs); code != 0 {
		t.Fatalf("veche certs %q ends with %d: %s", args, code, &errs)
	}
	return out.String()
}

func openKeys(t *testing.T, dir string) *secure.Keys {
	t.Helper()
	k, err := secure.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// seenAs returns who a client is to a server, and why it is refused.
func seenAs(t *testing.T, server, client *secure.Keys) (secure.Identity, error) {
	t.Helper()
	sockets := memnet.New().Start(netip.MustParseAddr("127.0.0.1"))
	raw, err := sockets.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := server.ListenClients(raw)
	defer l.Close()
	go func() {
		if c, err := client.Dialer(sockets.Dialer(0))(context.Background(), "tcp", raw.Addr().String()); err == nil {
			defer c.Close()
			if _, err = c.Write([]byte("x")); err == nil {
				io.Copy(io.Discard, c)
			}
		}
	}()
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Read(make([]byte, 1))
	return c.(*secure.Conn).Identity(), err
}

// Goal: one command makes all that a cluster needs, and later ones keep its authority. Method:
// open what they made as servers and clients do, and let them meet.
func TestCerts_MakeAWorkingSet(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "certs")
	certs(t, dir, "n1=10.0.0.1:2380,n2=10.0.0.2:2380", "n3=db3.example.com,10.0.0.3")
	authority, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	certs(t, dir, "n4=::1")
	certs(t, dir, "--role", "writer", "job")
	n1 := openKeys(t, filepath.Join(dir, "n1"))
	for name, want := range map[string]secure.Role{"n2": secure.Member, "n3": secure.Member, "n4": secure.Member, "admin": secure.Operator, "job": secure.Writer} {
		i, err := seenAs(t, n1, openKeys(t, filepath.Join(dir, name)))
		if want := (secure.Identity{Cluster: "veche", Role: want, Name: name}); err != nil || i != want {
			t.Errorf("%s is %+v to n1, want %+v (%v)", name, i, want, err)
		}
	}
	if now, err := os.ReadFile(filepath.Join(dir, "ca.crt")); err != nil || !bytes.Equal(now, authority) {
		t.Errorf("the authority is another one (%v)", err)
	}
	for name, hosts := range map[string][]string{"n1": {"10.0.0.1"}, "n3": {"db3.example.com", "10.0.0.3"}, "n4": {"::1"}} {
		cert := leaf(t, filepath.Join(dir, name))
		for _, h := range append(hosts, "localhost", "127.0.0.1") {
			if err := cert.VerifyHostname(h); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	err = filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if info, err := d.Info(); err != nil || info.Mode().Perm()&0o077 != 0 || strings.HasSuffix(name, ".part") {
			t.Errorf("%s has the mode %v (%v)", name, info.Mode(), err)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Goal: a name is renewed as it was, and revoked with all that it ever had. Method: keep the
// directory of a client from before it was renewed, and let it meet a server afterwards.
func TestCerts_RenewAndRevoke(t *testing.T) {
	dir := t.TempDir()
	certs(t, dir, "n1=10.0.0.1")
	certs(t, dir, "--role", "writer", "job")
	before := openKeys(t, filepath.Join(dir, "job"))
	certs(t, dir, "job", "n1")
	after := openKeys(t, filepath.Join(dir, "job"))
	if err := leaf(t, filepath.Join(dir, "n1")).VerifyHostname("10.0.0.1"); err != nil {
		t.Error("a renewed certificate has lost its address:", err)
	}
	for _, keys := range []*secure.Keys{before, after} {
		if i, err := seenAs(t, openKeys(t, filepath.Join(dir, "n1")), keys); err != nil || i.Role != secure.Writer {
			t.Errorf("before it is revoked, job is %v (%v)", i, err)
		}
	}
	certs(t, dir, "--revoke", "job")
	for _, keys := range []*secure.Keys{before, after} {
		if i, err := seenAs(t, openKeys(t, filepath.Join(dir, "n1")), keys); err == nil || !strings.Contains(err.Error(), "revoked") {
			t.Errorf("after it was revoked, job is %v (%v)", i, err)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "job")); err == nil {
		t.Error("the directory of a revoked client is still there")
	}
	certs(t, dir, "n2=10.0.0.2")
	certs(t, dir, "--revoke", "n1")
	if _, err := seenAs(t, openKeys(t, filepath.Join(dir, "n2")), after); err == nil {
		t.Error("a second revocation has ended the first one")
	}
}

// Goal: a cluster changes from one authority to another without a pause. Method: two directories
// whose ca.crt has both, as docs/operate/security.md says; each must still sign with its own key. In the end
// remove the old authority, which has revoked a client.
func TestCerts_TwoAuthorities(t *testing.T) {
	old, next := t.TempDir(), t.TempDir()
	certs(t, old, "n1=10.0.0.1")
	certs(t, next, "n1=10.0.0.1")
	certs(t, old, "--role", "reader", "gone")
	gone := openKeys(t, filepath.Join(old, "gone"))
	certs(t, old, "--revoke", "gone")
	write := func(name string, b []byte, err error) {
		t.Helper()
		if err == nil {
			err = os.WriteFile(name, b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	list, err := os.ReadFile(filepath.Join(old, "ca.crl"))
	write(filepath.Join(next, "ca.crl"), list, err)
	alone, err := os.ReadFile(filepath.Join(next, "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	var both []byte
	for _, dir := range []string{old, next} {
		b, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
		if err != nil {
			t.Fatal(err)
		}
		both = append(both, b...)
	}
	for _, dir := range []string{old, next} {
		if err := os.WriteFile(filepath.Join(dir, "ca.crt"), both, 0o600); err != nil {
			t.Fatal(err)
		}
		certs(t, dir)
		certs(t, dir, "--role", "reader", "job")
	}
	for _, from := range []string{old, next} {
		for _, to := range []string{old, next} {
			i, err := seenAs(t, openKeys(t, filepath.Join(to, "n1")), openKeys(t, filepath.Join(from, "job")))
			if err != nil || i.Role != secure.Reader {
				t.Errorf("a client of one authority is %v to a server of another (%v)", i, err)
			}
		}
		if _, err := seenAs(t, openKeys(t, filepath.Join(from, "n1")), gone); err == nil {
			t.Error("a revoked client is back")
		}
	}
	write(filepath.Join(next, "ca.crt"), alone, nil)
	certs(t, next)
	if _, err := seenAs(t, openKeys(t, filepath.Join(next, "n1")), openKeys(t, filepath.Join(old, "job"))); err == nil {
		t.Error("the old authority is still good")
	}
}

// Goal: what an interrupted command has left out is made by the next one. Method: leave only the
// authority, and later a key without its certificate.
func TestCerts_InterruptedBegin(t *testing.T) {
	done, dir := t.TempDir(), t.TempDir()
	certs(t, done, "n1=10.0.0.1")
	for _, name := range []string{"ca.crt", "ca.key"} {
		if err := os.Rename(filepath.Join(done, name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	certs(t, dir, "n1=10.0.0.1")
	if i := openKeys(t, filepath.Join(dir, "admin")).Self(); i.Role != secure.Operator {
		t.Errorf("admin is %v", i)
	}
	// A renewal that was interrupted has left the new key, and the previous certificate or none.
	if err := os.Remove(filepath.Join(dir, "n1", "tls.crt")); err != nil {
		t.Fatal(err)
	}
	certs(t, dir)
	if i := openKeys(t, filepath.Join(dir, "n1")).Self(); i.Name != "n1" {
		t.Errorf("n1 is %v", i)
	}
}

// Goal: IPv6 addresses are understood in both forms, and printed as scp takes them. Method: read
// what veche certs prints.
func TestCerts_IPv6(t *testing.T) {
	dir := t.TempDir()
	text := certs(t, dir, "n1=fd00::1,fd00::2", "n2=[fd00::3]", "n3=[fd00::4]:2380")
	for _, want := range []string{"n1 [fd00::1]:\n", "n2 [fd00::3]:\n", "n3 [fd00::4]:\n", "n1=[fd00::1]:2380,n2=[fd00::3]:2380"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
	if err := leaf(t, filepath.Join(dir, "n2")).VerifyHostname("fd00::3"); err != nil {
		t.Error(err)
	}
}

// Goal: the printed commands work with a directory whose name has a space.
func TestCerts_QuoteTheDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my keys")
	if text, want := certs(t, dir, "n1=10.0.0.1"), "scp -r '"+dir+"/n1' 10.0.0.1:\n"; !strings.Contains(text, want) {
		t.Errorf("%q is not in\n%s", want, text)
	}
}

// Goal: servers know a client by its token, until it is replaced or revoked. Method: compare
// what they say of the tokens that were printed.
func TestCerts_Tokens(t *testing.T) {
	dir := t.TempDir()
	certs(t, dir, "n1=10.0.0.1")
	first := strings.TrimSpace(certs(t, dir, "--role", "reader", "--token", "grafana"))
	certs(t, dir, "n2=10.0.0.2")
	for _, name := range []string{"n1", "n2"} {
		if i := openKeys(t, filepath.Join(dir, name)).Token(first); i.Role != secure.Reader || i.Name != "grafana" {
			t.Errorf("to %s the token is that of %v", name, i)
		}
	}
	second := strings.TrimSpace(certs(t, dir, "--token", "grafana"))
	n1 := openKeys(t, filepath.Join(dir, "n1"))
	if n1.Token(first).Role != secure.Nobody || n1.Token(second).Role != secure.Reader {
		t.Error("a new token has not replaced the previous one")
	}
	// An editor may leave out the end of the last line.
	file := filepath.Join(dir, "tokens")
	b, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, bytes.TrimSpace(b), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	third := strings.TrimSpace(certs(t, dir, "--role", "writer", "--token", "job"))
	if n1 := openKeys(t, filepath.Join(dir, "n1")); n1.Token(second).Role != secure.Reader || n1.Token(third).Role != secure.Writer {
		t.Error("a token was lost when another one was made")
	}
	certs(t, dir, "--revoke", "grafana")
	if openKeys(t, filepath.Join(dir, "n1")).Token(second).Role != secure.Nobody {
		t.Error("a revoked token lets its owner in")
	}
}

// Goal: a wrong call changes nothing, and says what to do. Method: compare the directory
// before and after.
func TestCerts_RefuseWhatIsUnclear(t *testing.T) {
	dir := t.TempDir()
	certs(t, dir, "n1=10.0.0.1")
	certs(t, dir, "--role", "writer", "job")
	before := content(t, dir)
	for _, c := range []struct{ args, want string }{
		{"n2", "give its address"},
		{"n1,n1", "named twice"},
		{"n2=10.0.0.2 ../x=10.0.0.3", "cannot be a name"},
		{"tokens=10.0.0.2", "cannot be a name"},
		{"n2=0.0.0.0", "cannot be an address"},
		{"n2=", "cannot be an address"},
		{"job=10.0.0.2", "only servers have addresses"},
		{"--role reader job", "job has the role writer"},
		{"--role king job", "the roles are"},
		{"--role member --token n2", "say what n2 may do"},
		{"--token", "say whose"},
		{"--revoke", "say whose"},
		{"--revoke n2", "has no certificate"},
		{"--cluster other n2=10.0.0.2", "is for the cluster veche"},
	} {
		var out, errs bytes.Buffer
		if code := run(t.Context(), append([]string{"certs", "--dir", dir}, strings.Fields(c.args)...), &out, &errs); code != 2 || !strings.Contains(errs.String(), c.want) {
			t.Errorf("veche certs %s ends with %d: %s%s", c.args, code, &errs, &out)
		}
	}
	if after := content(t, dir); after != before {
		t.Errorf("the directory was\n%s\nand is\n%s", before, after)
	}
	if err := os.Remove(filepath.Join(dir, "ca.key")); err != nil {
		t.Fatal(err)
	}
	var errs bytes.Buffer
	if code := run(t.Context(), []string{"certs", "--dir", dir, "n2=10.0.0.2"}, io.Discard, &errs); code != 2 || !strings.Contains(errs.String(), "put it back") {
		t.Errorf("without the key of the authority: %d, %s", code, &errs)
	}
}

// leaf returns the certificate in a directory.
func leaf(t *testing.T, dir string) *x509.Certificate {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, "tls.crt"))
	if err != nil {
		t.Fatal(err)
	}
	certs, err := secure.ParseCertificates(b)
	if err != nil {
		t.Fatal(err)
	}
	return certs[0]
}

// content returns all files in dir, with what they hold.
func content(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(filepath.Join(dir, name))
		fmt.Fprintf(&all, "%s: %s\n", name, b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}

// Goal: with TLS another server leads after the leader's process was killed, and takes writes. The old one returns.
func TestServe_FailsOverWithTLS(t *testing.T) {
	t.Parallel()
	testbed.Options{TLS: true}.Virtual(t, 3, func(c *testbed.Cluster) {
		leader, other := c.Leader(), c.Follower()
		other.Put("first", "1", 0)
		leader.Kill()
		other.Put("second", "2", 0)
		leader.Start()
		c.Settle()
		leader.MustHave("second", "2")
	})
}
