package secure

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// checkAccepted compares a member's certificate with its address, if Files ask for that. It follows
// the handshake, so that only the owner of a trusted certificate can cause questions to DNS.
func (k *Keys) checkAccepted(c *Conn) error {
	if f := k.files; f == nil || !c.accepted() || !f.Verifies() || f.Use != ForPeers || f.AnySource {
		return nil
	}
	return k.sources.check(c.ConnectionState().PeerCertificates[0], c.RemoteAddr(), net.DefaultResolver)
}

// sources remembers for a while which certificate covers which address. If DNS takes longer than a
// dialer waits, its next attempt still gets in.
type sources struct {
	mu    sync.Mutex           // guards: until
	until map[string]time.Time // by certificate and address
}

// check is checkSource, unless that has succeeded a moment ago.
func (s *sources) check(cert *x509.Certificate, from net.Addr, dns resolver) error {
	host, _, _ := net.SplitHostPort(from.String())
	key := string(cert.Raw) + host
	s.mu.Lock()
	until := s.until[key]
	s.mu.Unlock()
	if time.Now().Before(until) {
		return nil
	}
	if err := checkSource(cert, from, dns); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.until == nil || len(s.until) >= sourcesMax {
		s.until = map[string]time.Time{}
	}
	s.until[key] = time.Now().Add(sourceKept)
	return nil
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
	// All questions are asked at once, since one without an answer would use up the time.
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
