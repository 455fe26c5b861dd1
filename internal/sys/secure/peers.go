package secure

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// Certificates completes the handshake, and returns the chain that the other side has shown, with its
// own certificate first. It is an error if there is none.
func (c *Conn) Certificates() ([]*x509.Certificate, error) {
	if err := c.handshake(); err != nil {
		return nil, err
	}
	if chain := c.ConnectionState().PeerCertificates; len(chain) > 0 {
		return chain, nil
	}
	return nil, errCertificateNeeded
}

// Shown returns the chains of certificates that keys from OpenFiles show when they accept a connection,
// and when they dial. Both are empty without a certificate.
func (k *Keys) Shown() (serving, dialing []*x509.Certificate) {
	if k == nil {
		return nil, nil
	}
	set := k.current.Load()
	return chainOf(&set.cert), chainOf(&set.dialing)
}

func chainOf(pair *tls.Certificate) []*x509.Certificate {
	if pair.Leaf == nil {
		return nil
	}
	chain := []*x509.Certificate{pair.Leaf}
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil { // parsePair has refused others
			chain = append(chain, c)
		}
	}
	return chain
}

// Trusts reports whether a chain of certificates is from the authorities of keys from OpenFiles, and
// whether it is also neither revoked nor without the allowed names. The authorities of other, which may be
// nil, count as intermediates, since the owner can leave those out where other verifies the chain.
func (k *Keys) Trusts(chain []*x509.Certificate, other *Keys) (issued, admitted bool) {
	if k == nil || k.files == nil || len(chain) == 0 {
		return false, false
	}
	if other != nil {
		chain = slices.Concat(chain, other.current.Load().authorities)
	}
	set := k.current.Load()
	chains, err := set.chains(chain, x509.ExtKeyUsageAny, time.Now())
	if err != nil {
		return reasonOf(err) != errUnknown, false
	}
	return true, !set.listsAny(chains) && k.files.allows(chain[0])
}
