package secure

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// ParseCertificates picks the certificates out of a bundle with comments and other blocks.
func TestParseCertificates_OfABundle(t *testing.T) {
	cert, err := os.ReadFile(filepath.Join(newWorld(t).dir(Member, "n1"), "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	bundle := "subject=CN = BACK-END CA\n" + string(cert)
	for _, label := range []string{"DH PARAMETERS", "ENCRYPTED PRIVATE KEY", "PRIVATE KEY", "PRIVATE KEY"} {
		bundle += "-----BEGIN " + label + "-----\nAAAA\n-----END " + label + "-----\n"
	}
	bundle += "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nAAAA\n-----END RSA PRIVATE KEY-----\n"
	if certs, err := ParseCertificates([]byte(bundle + string(cert))); err != nil || len(certs) != 2 {
		t.Errorf("%d certificates: %v", len(certs), err)
	}
}

// A ca.crl of only white space, as a failed download leaves it, is refused.
func TestKeys_BlankRevocationsAreRefused(t *testing.T) {
	w := newWorld(t)
	dir := w.dir(Member, "n1")
	for _, blank := range []string{"\n", "\ufeff"} {
		w.writeFile(dir, "ca.crl", []byte(blank))
		if _, err := Open(dir, nil); err == nil || !strings.Contains(err.Error(), "ca.crl") {
			t.Errorf("%q: %v", blank, err)
		}
	}
}
