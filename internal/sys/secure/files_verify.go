package secure

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	errCertificateNeeded = reason("the other side has shown no certificate, and this port requires one from the trusted authority")
	errUntrusted         = reason("the certificate is not from a trusted authority: add its authority to the trusted CA file (for commands, --cacert), or its intermediates to the certificate's file")
	errOtherHost         = reason("the certificate does not cover the host that was dialed: add the host to it, or correct the address")
	errNotAllowed        = reason("the certificate has none of the allowed names")
	errOtherSource       = reason("the certificate does not cover the address that the member connects from: add the address to it, or set --peer-skip-client-san-verification")
	errNothingInCommon   = reason("the handshake has failed: compare the versions of TLS (--tls-min-version) and the cipher suites of both sides")
)

// configure changes the configuration of a connection to what f says.
func (f *Files) configure(config *tls.Config, c *Conn, set *keySet) {
	config.MinVersion, config.MaxVersion, config.CipherSuites = max(f.MinVersion, tls.VersionTLS12), f.MaxVersion, f.CipherSuites
	if c.accepted() && !f.Verifies() {
		config.ClientAuth = tls.NoClientCert
	}
	if !c.accepted() {
		config.ServerName = c.host // for proxies that route by it
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &set.dialing, nil }
	}
}

// verify returns until when the chain that the other side of c has shown is valid; the zero time if
// it needs none.
func (f *Files) verify(c *Conn, set *keySet, chain []*x509.Certificate) (until time.Time, err error) {
	switch {
	case c.accepted() && !f.Verifies(), !c.accepted() && f.AnyServer:
		return until, nil
	case len(chain) == 0:
		return until, errCertificateNeeded
	}
	chains, err := set.chains(chain, c.usage, time.Now())
	if errors.Is(err, errUnknown) {
		return until, errUntrusted
	}
	if err != nil {
		return until, err
	}
	if set.listsAny(chains) {
		return until, revoked(chain[0])
	}
	leaf := chain[0]
	if c.host != "" && leaf.VerifyHostname(c.host) != nil {
		return until, fmt.Errorf("%w (it is for %q, and not for %s)", errOtherHost, clean(strings.Join(Hosts(leaf), " ")), clean(c.host))
	}
	if (c.accepted() || f.Use == ForPeers) && !f.allows(leaf) {
		return until, fmt.Errorf("%w (it has the common name %q and the hosts %q)", errNotAllowed, clean(leaf.Subject.CommonName), clean(strings.Join(Hosts(leaf), " ")))
	}
	return lastExpiry(chains), nil
}

// listsAny reports whether the lists of Files revoke a certificate in one of the chains of an owner.
//
// As in etcd, a list revokes serial numbers, whichever authority has signed it. An intermediate may be in the
// file of authorities and end the chain, but a root cannot be revoked.
func (s *keySet) listsAny(chains [][]*x509.Certificate) bool {
	return slices.ContainsFunc(slices.Concat(chains...), func(c *x509.Certificate) bool {
		return s.revoked[serial{number: c.SerialNumber.String()}] && (c == chains[0][0] || !slices.Equal(c.RawIssuer, c.RawSubject))
	})
}

// allows reports whether a certificate has one of the allowed names and one of the allowed hosts.
func (f *Files) allows(cert *x509.Certificate) bool {
	covers := func(host string) bool { return cert.VerifyHostname(host) == nil }
	return (len(f.AllowedNames) == 0 || slices.Contains(f.AllowedNames, cert.Subject.CommonName)) &&
		(len(f.AllowedHosts) == 0 || slices.ContainsFunc(f.AllowedHosts, covers))
}
