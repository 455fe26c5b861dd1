//go:build system

package secure

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"veche/internal/dev/testpki"
)

func filesOf(ca *testpki.Authority, p testpki.Pair) Files {
	return Files{Cert: p.Cert, Key: p.Key, Authorities: ca.File, Use: ForPeers}
}

func mustOpenFiles(t *testing.T, f Files, log io.Writer) *Keys {
	t.Helper()
	k, err := OpenFiles(f, slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func save(t *testing.T, name string, b []byte) string {
	t.Helper()
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// dialFiles connects two members over loopback, and returns the error of each side.
func dialFiles(t *testing.T, server, client *Keys) (accepted, dialed error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	done := make(chan error, 1)
	go func() {
		c, err := server.ListenMembers(l).Accept()
		if err == nil {
			_, err = c.Write([]byte{1})
			c.Close()
		}
		done <- err
	}()
	c, err := client.URLDialer((&net.Dialer{}).DialContext)(t.Context(), "", "https://"+l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	_, dialed = c.Read(make([]byte, 1))
	c.Close()
	return <-done, dialed
}

// Goal: a dialer refuses a server for each reason that a listener has, and for another host.
func TestFiles_DialersVerifyTheServer(t *testing.T) {
	ca, other := testpki.New(t, testpki.Cfssl), testpki.New(t, testpki.Cfssl)
	revoked := ca.Issue("etcd", testpki.Both, "127.0.0.1")
	f := filesOf(ca, ca.Issue("etcd", testpki.Server))
	outgoing := ca.Issue("etcd", testpki.Client)
	f.ClientCert, f.ClientKey, f.AllowedNames = outgoing.Cert, outgoing.Key, []string{"etcd"}
	f.Revoked = save(t, filepath.Join(t.TempDir(), "crl"), ca.Revoke(revoked))
	client := mustOpenFiles(t, f, io.Discard)
	for name, c := range map[string]struct {
		shown testpki.Pair
		want  error
	}{
		"good":            {ca.Issue("etcd", testpki.Server, "127.0.0.1"), nil},
		"other authority": {other.Issue("etcd", testpki.Both, "127.0.0.1"), errUntrusted},
		"other host":      {ca.Issue("etcd", testpki.Both, "10.0.0.1"), errOtherHost},
		"for clients":     {ca.Issue("etcd", testpki.Client, "127.0.0.1"), errUsage},
		"other name":      {ca.Issue("app", testpki.Both, "127.0.0.1"), errNotAllowed},
		"revoked":         {revoked, errRevoked},
	} {
		if _, err := dialFiles(t, mustOpenFiles(t, filesOf(ca, c.shown), io.Discard), client); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

// Goal: Kubernetes' swap of a link brings a new certificate and new revocations, also for open
// connections; files that are broken, empty or missing change nothing.
func TestFiles_Reload(t *testing.T) {
	ca := testpki.New(t, testpki.CertManager)
	dir, guest := t.TempDir(), ca.Issue("guest", testpki.Both)
	swap := func(p testpki.Pair, crl []byte) {
		from := filepath.Dir(p.Cert)
		if crl != nil {
			save(t, filepath.Join(from, "crl"), crl)
		}
		if err := errors.Join(os.Symlink(from, dir+"/new"), os.Rename(dir+"/new", dir+"/..data")); err != nil {
			t.Fatal(err)
		}
	}
	swap(ca.Issue("n1", testpki.Both, "first"), ca.Revoke())
	for _, name := range []string{"tls.crt", "tls.key", "crl"} {
		if err := os.Symlink("..data/"+name, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	var log journal
	server := mustOpenFiles(t, Files{Cert: dir + "/tls.crt", Key: dir + "/tls.key", Revoked: dir + "/crl", Authorities: ca.File}, &log)
	client := mustOpenFiles(t, filesOf(ca, guest), io.Discard)
	open := connect(t, server, client)
	swap(ca.Issue("n1", testpki.Both, "second"), ca.Revoke())
	if reread(server); !slices.Equal(server.Hosts(), []string{"second"}) || open.use() != nil {
		t.Fatalf("after a renewal the hosts are %q, or the connection has ended", server.Hosts())
	}
	list := ca.Revoke(guest)
	swap(ca.Issue("n1", testpki.Both, "third", "127.0.0.1"), list)
	if reread(server); open.use() == nil {
		t.Fatal("the connection of a revoked certificate stays open")
	}
	for name, crl := range map[string][]byte{"missing": nil, "empty": {}, "blank": []byte("\r\n"), "cut": list[:len(list)-9], "a certificate": guest.TLS.Leaf.Raw} {
		swap(ca.Issue("n1", testpki.Both, "fourth"), crl)
		reread(server)
		if err, _ := dialFiles(t, server, client); !errors.Is(err, errRevoked) || server.Hosts()[0] != "third" {
			t.Errorf("with a list that is %s the hosts are %q, and the revoked certificate gets %v", name, server.Hosts(), err)
		}
	}
	if said := log.take(); !strings.Contains(said, "the previous ones remain in use") || !strings.Contains(said, dir+"/crl") {
		t.Errorf("the log does not name the file:\n%s", said)
	}
}

// Goal: a certificate stays revoked however its list is saved, or the file is refused.
func TestFiles_RevocationsAsSaved(t *testing.T) {
	ca := testpki.New(t, testpki.CertManager)
	guest := ca.Issue("guest", testpki.Both)
	der, others := ca.Revoke(guest), testpki.New(t, testpki.Cfssl).Revoke()
	text := func(der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}) }
	mark := []byte("\ufeff")
	client := mustOpenFiles(t, filesOf(ca, guest), io.Discard)
	f := filesOf(ca, ca.Issue("n1", testpki.Both, "127.0.0.1"))
	for name, c := range map[string]struct {
		file []byte
		read bool
	}{
		"DER":                   {der, true},
		"two in DER":            {slices.Concat(others, der), true},
		"PEM":                   {text(der), true},
		"version 1":             {text(asVersion1(t, der)), true},
		"two with marks":        {slices.Concat(mark, text(others), mark, text(der)), true},
		"CRLF and spaces":       {bytes.ReplaceAll(text(der), []byte("\n"), []byte(" \r\n")), true},
		"DER with a newline":    {slices.Concat(der, []byte("\r\n")), true},
		"PEM after DER":         {slices.Concat(others, text(der)), false},
		"DER after PEM":         {slices.Concat(text(others), der), false},
		"second one is cut":     {slices.Concat(text(others), text(der)[:200]), false},
		"second one lost BEGIN": {slices.Concat(text(others), text(der)[25:]), false},
	} {
		f.Revoked = save(t, filepath.Join(t.TempDir(), "crl"), c.file)
		server, err := OpenFiles(f, nil)
		if (err == nil) != c.read {
			t.Errorf("%s: %v", name, err)
		}
		if err == nil {
			if err, _ := dialFiles(t, server, client); !errors.Is(err, errRevoked) {
				t.Errorf("%s: the revoked certificate gets %v", name, err)
			}
		}
	}
}

// asVersion1 returns a list without its version and extensions, as openssl writes it by default.
func asVersion1(t *testing.T, der []byte) []byte {
	t.Helper()
	var list struct {
		Signed               []asn1.RawValue
		Algorithm, Signature asn1.RawValue
	}
	if _, err := asn1.Unmarshal(der, &list); err != nil {
		t.Fatal(err)
	}
	list.Signed = list.Signed[1 : len(list.Signed)-1]
	der, err := asn1.Marshal(list)
	if _, refused := x509.ParseRevocationList(der); err != nil || refused == nil {
		t.Fatalf("the list is not of version 1: %v", err)
	}
	return der
}
