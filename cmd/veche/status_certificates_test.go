package main

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
	"veche/internal/dev/testpki"
	"veche/internal/sys/secure"
)

// Goal: status and metrics tell of a certificate near its end, and of its successor. Method: a server whose peer
// port alone has TLS gets a short-lived certificate in the place of an old one.
func TestStatus_TellsWhenCertificatesExpire(t *testing.T) {
	testbed.Virtual(t, 0, func(c *testbed.Cluster) {
		m, ca := c.Add("n1"), testpki.New(c, testpki.CertManager)
		issue := func(age, left time.Duration) testpki.Pair {
			return ca.IssueChanged("n1", testpki.Both, nil, func(x *x509.Certificate) { x.NotBefore, x.NotAfter = time.Now().Add(-age), time.Now().Add(left) })
		}
		old, next := issue(9000*time.Hour, 100*time.Hour), issue(0, 24*time.Hour)
		shows := func(p testpki.Pair) {
			c.Helper()
			sample := func(name string, at time.Time) string {
				return fmt.Sprintf("veche_certificate_%s_timestamp_seconds{file=%q,kind=\"own\",subject=\"CN=n1\"} %g\n", name, old.Cert, float64(at.Unix()))
			}
			text := fetch(c, "GET", m.ClientAddr()+"/metrics", "")
			if !child.HasAll(text, sample("expiry", p.TLS.Leaf.NotAfter), sample("start", p.TLS.Leaf.NotBefore), `kind="chain"`, `kind="authority"`) {
				c.Error(text)
			}
		}
		m.Found(append(ca.Flags("peer-", old), "--listen-peer=https://"+m.PeerAddr())...)
		m.Put("k", "v", 0)
		says(c, statusDegraded, "warning from n1: the certificate in "+old.Cert+" expires at", "status", "--endpoints", m.ClientAddr())
		shows(old)

		testenv.Check(c, errors.Join(os.Rename(next.Cert, old.Cert), os.Rename(next.Key, old.Key)))
		m.MustLog("uses newer keys")
		if text := says(c, statusHealthy, "the next certificate expires in 23 hours", "status", "--endpoints", m.ClientAddr()); strings.Contains(text, "warning") {
			c.Error(text)
		}
		shows(next)
	})
}

// Goal: keys that serve all ports are listed once. Method: a server with --tls.
func TestStatus_ListsEachCertificateOnce(t *testing.T) {
	testbed.Options{TLS: true}.Virtual(t, 1, func(c *testbed.Cluster) {
		if r := c.Leader().Status(); len(r.Certificates) != 2 || len(r.Warnings) > 0 {
			c.Errorf("%+v %q", r.Certificates, r.Warnings)
		}
	})
}

// Goal: forgotten certificates stop one server at a time. Method: make three, add one, and renew two.
func TestCerts_ServersExpireDaysApart(t *testing.T) {
	dir := t.TempDir()
	for _, args := range []string{"n1=10.0.0.1,n2=10.0.0.2,n3=10.0.0.3", "n4=10.0.0.4", "n1,n3"} {
		says(t, cli.OK, "", "certs", "--dir", dir, args)
	}
	var ends []time.Time
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		keys, err := secure.Open(filepath.Join(dir, name), nil)
		testenv.Check(t, err)
		end := keys.Expires()
		if time.Until(end) < 700*24*time.Hour || slices.ContainsFunc(ends, func(other time.Time) bool { return end.Sub(other).Abs() < 6*24*time.Hour }) {
			t.Errorf("%s expires at %v, and others at %v", name, end, ends)
		}
		ends = append(ends, end)
	}
}
