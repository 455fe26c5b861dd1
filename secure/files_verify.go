package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	errCertificateNeeded = reason("the other side has shown no certificate, and this port requires one from the trusted authority")
	errUntrusted         = reason("the certificate is not from a trusted authority: add its authority to the trusted CA file, or its intermediates to the certificate's file")
	errOtherHost         = reason("the certificate does not cover the host that was dialed: add the host to it, or correct the address")
	errNotAllowed        = reason("the certificate has none of the allowed names")
	errOtherSource       = reason("the certificate does not cover the address that the member connects from: add the address to it, or set --peer-skip-client-san-verification")
	errNothingInCommon   = reason("the handshake has failed: compare the versions of TLS and the cipher suites of both sides")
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
	if c.accepted() && f.Verifies() && f.Use == ForPeers && !f.AnySource {
		verify := config.VerifyConnection
		config.VerifyConnection = func(state tls.ConnectionState) error {
			if err := verify(state); err != nil {
				return err
			}
			return checkSource(state.PeerCertificates[0], c.RemoteAddr(), net.DefaultResolver)
		}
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
	// As in etcd, a list revokes serial numbers, whoever has signed it. An intermediate may be in the
	// file of authorities and end the chain, but a root cannot be revoked.
	revoked := func(c *x509.Certificate) bool {
		return set.revoked[serial{number: c.SerialNumber.String()}] && (c == chain[0] || !slices.Equal(c.RawIssuer, c.RawSubject))
	}
	if slices.ContainsFunc(slices.Concat(chains...), revoked) {
		return until, errRevoked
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

// allows reports whether a certificate has one of the allowed names and one of the allowed hosts.
func (f *Files) allows(cert *x509.Certificate) bool {
	covers := func(host string) bool { return cert.VerifyHostname(host) == nil }
	return (len(f.AllowedNames) == 0 || slices.Contains(f.AllowedNames, cert.Subject.CommonName)) &&
		(len(f.AllowedHosts) == 0 || slices.ContainsFunc(f.AllowedHosts, covers))
}

// resolver is the part of net.Resolver that checkSource needs.
type resolver interface {
	LookupAddr(ctx context.Context, addr string) ([]string, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// checkSource returns an error unless a certificate covers the address that a connection comes
// from: by that address, by one of its names in DNS, or by a name that resolves to it. A
// certificate without hosts covers all addresses, and a unix socket has none.
func checkSource(cert *x509.Certificate, from net.Addr, dns resolver) error {
	tcp, ok := from.(*net.TCPAddr)
	if !ok || len(cert.IPAddresses)+len(cert.DNSNames) == 0 || slices.ContainsFunc(cert.IPAddresses, tcp.IP.Equal) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupMax)
	defer cancel()
	// All questions are asked at once, since a name that nobody answers for would use up the time.
	var questions []func() bool
	if len(cert.DNSNames) > 0 {
		questions = append(questions, func() bool {
			names, _ := dns.LookupAddr(ctx, tcp.IP.String()) // without an answer there is no match
			return slices.ContainsFunc(names, func(name string) bool { return hasName(cert, name) })
		})
	}
	for _, name := range cert.DNSNames {
		if !strings.HasPrefix(name, "*") {
			questions = append(questions, func() bool {
				addrs, _ := dns.LookupNetIP(ctx, "ip", name)
				return slices.ContainsFunc(addrs, func(a netip.Addr) bool { return tcp.IP.Equal(a.AsSlice()) })
			})
		}
	}
	var asking sync.WaitGroup
	var covered atomic.Bool
	for _, ask := range questions {
		asking.Go(func() {
			if ask() {
				covered.Store(true)
				cancel()
			}
		})
	}
	if asking.Wait(); covered.Load() {
		return nil
	}
	return fmt.Errorf("%w (it is for %q)", errOtherSource, clean(strings.Join(Hosts(cert), " ")))
}

// hasName reports whether a certificate has a name from DNS. As in etcd, a wildcard covers all
// levels below it.
func hasName(cert *x509.Certificate, name string) bool {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	return slices.ContainsFunc(cert.DNSNames, func(pattern string) bool {
		below, wild := strings.CutPrefix(strings.ToLower(pattern), "*.")
		return wild && strings.HasSuffix(name, "."+below) || !wild && name == below
	})
}
