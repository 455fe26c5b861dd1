package secure

import (
	"crypto/x509"
	"time"
)

// SelfSigned returns a certificate for hosts that is its own authority.
func SelfSigned(hosts []string, valid time.Duration) (Pair, error) {
	t := template(Identity{Cluster: scheme}, valid)
	t.IsCA, t.BasicConstraintsValid = true, true // so that clients can trust the certificate itself
	t.KeyUsage = x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign
	t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	addHosts(t, hosts)
	p, _, _, err := sign(t, nil)
	return p, err
}
