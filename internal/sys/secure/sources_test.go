package secure

import (
	"context"
	"crypto/x509"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// fakeDNS knows that 10.0.0.2 is n2.etcd.prod.example, and that the name alias leads there too. It
// never answers for the name silent.
type fakeDNS struct{}

func (fakeDNS) LookupAddr(_ context.Context, addr string) ([]string, error) {
	return map[string][]string{"10.0.0.2": {"N2.etcd.prod.example."}}[addr], nil
}

func (fakeDNS) LookupNetIP(ctx context.Context, _, host string) ([]netip.Addr, error) {
	if host == "silent" {
		<-ctx.Done()
	}
	return map[string][]netip.Addr{"alias": {netip.MustParseAddr("10.0.0.2")}}[host], ctx.Err()
}

func TestCheckSource_ByAddressOrDNS(t *testing.T) {
	for hosts, covered := range map[string]bool{
		"": true, "10.0.0.2": true, "n2.etcd.prod.example": true, "*.prod.example": true, "10.0.0.1 silent alias": true,
		"10.0.0.1": false, "n1.etcd.prod.example": false, "*.test.example": false, "*.d.prod.example": false,
	} {
		var cert x509.Certificate
		addHosts(&cert, strings.Fields(hosts))
		if err := checkSource(&cert, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 2)}, fakeDNS{}); (err == nil) != covered {
			t.Errorf("a certificate for %q: %v", hosts, err)
		}
	}
}

// noDNS knows nothing.
type noDNS struct{}

func (noDNS) LookupAddr(context.Context, string) ([]string, error) { return nil, io.EOF }

func (noDNS) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) { return nil, io.EOF }

// Goal: an answer of DNS is kept for a while, and only for its address. Method: virtual time.
func TestSources_KeepAnAnswerForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sources
		check := func(last byte, dns resolver) error {
			return s.check(&x509.Certificate{DNSNames: []string{"alias"}}, &net.TCPAddr{IP: net.IPv4(10, 0, 0, last)}, dns)
		}
		if first, again, other := check(2, fakeDNS{}), check(2, noDNS{}), check(3, fakeDNS{}); first != nil || again != nil || other == nil {
			t.Errorf("first: %v, again: %v, from another address: %v", first, again, other)
		}
		if <-time.After(sourceKept); check(2, noDNS{}) == nil {
			t.Error("the answer is kept for too long")
		}
	})
}
