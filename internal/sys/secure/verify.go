package secure

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"time"
)

// reason is an error that says what to do. The other side can choose the details that may follow
// it, but not the reason; so the log is limited by reasons.
type reason string

func (r reason) Error() string { return string(r) }

const (
	errNoCertificate    = reason("the other side has shown no certificate; members need one: give both sides keys")
	errNotTLS           = reason("the other side does not speak TLS: give it keys of this cluster, or correct the address")
	errOldTLS           = reason("the other side's TLS is not accepted here: use a program that speaks TLS 1.3")
	errTooLong          = reason("the other side has sent more than a handshake needs: correct the address")
	errRefused          = reason("the other side has refused this side's certificate or version, and its log says why")
	errUnknown          = reason("the certificate is from an authority that is not in ca.crt: add that authority, or use a certificate from an authority that is in the file")
	errAuthorityExpired = reason("the certificate is valid, but its authority is not: make a new authority, or compare the clocks of both machines")
	errExpired          = reason("the certificate has expired: make a new one")
	errEarly            = reason("the certificate is not valid yet: compare the clocks of both machines")
	errUsage            = reason("the certificate is not for this use: members need the usages serverAuth and clientAuth, clients clientAuth")
	errRevoked          = reason("the certificate was revoked; make a new one if its owner may come back")
	errNoIdentity       = reason("the certificate does not say who its owner is: it needs one URI like veche://CLUSTER/writer/NAME")
	errOtherCluster     = reason("the certificate is for another cluster: correct the address, or make a certificate for this cluster")
	errNotMember        = reason("only members may connect here: correct the address, or make a certificate for a member")
	errOtherMember      = reason("the certificate is that of another member: give each member its own keys, or correct the address")
	errInvalid          = reason("the certificate is not valid")
)

// reasonOf returns the reason in an error.
func reasonOf(err error) reason {
	r, _ := errors.AsType[reason](err)
	return r
}

// IsRefusal reports whether err is the refusal of a certificate or of a connection without TLS,
// by either side. Only an operator can do something about it.
func IsRefusal(err error) bool { return reasonOf(err) != "" }

// verify returns who has shown a chain of certificates, of which the first is the owner's, and
// until when that is valid.
func (s *keySet) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time) (i Identity, until time.Time, err error) {
	if len(chain) == 0 {
		return i, until, errNoCertificate
	}
	chains, err := s.chains(chain, usage, now)
	if err != nil {
		return i, until, s.explainSecret(err, chain)
	}
	chains = slices.DeleteFunc(chains, s.isRevoked)
	if len(chains) == 0 {
		return i, until, revoked(chain[0])
	}
	if i, err = IdentityOf(chain[0]); err != nil {
		return Identity{}, until, err
	}
	if err = s.checkCluster(i); err != nil {
		return Identity{}, until, err
	}
	return i, lastExpiry(chains), nil
}

// chains returns the ways from the first certificate that was shown to the authorities.
func (s *keySet) chains(shown []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time) ([][]*x509.Certificate, error) {
	between := x509.NewCertPool()
	for _, c := range shown[1:] {
		between.AddCert(c)
	}
	chains, err := shown[0].Verify(x509.VerifyOptions{
		Roots: s.roots, Intermediates: between, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage},
	})
	if err != nil {
		return nil, explain(err, shown[0], now)
	}
	return chains, nil
}

// lastExpiry returns when the last of some chains expires.
func lastExpiry(chains [][]*x509.Certificate) (until time.Time) {
	for _, c := range chains {
		if end := expiry(c); end.After(until) {
			until = end
		}
	}
	return until
}

// expiry returns when the first certificate of a chain expires.
func expiry(chain []*x509.Certificate) time.Time {
	return slices.MinFunc(chain, compareExpiry).NotAfter
}

// isRevoked reports whether a chain has a revoked certificate.
func (s *keySet) isRevoked(chain []*x509.Certificate) bool {
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool {
		return s.revoked[serial{string(c.RawIssuer), c.SerialNumber.String()}]
	})
}

// explain adds what to do to an error of package x509 about a certificate.
func explain(err error, cert *x509.Certificate, now time.Time) error {
	var invalid x509.CertificateInvalidError
	var unknown x509.UnknownAuthorityError
	switch {
	case errors.As(err, &unknown):
		return errUnknown
	case !errors.As(err, &invalid):
	case invalid.Reason == x509.Expired && now.Before(cert.NotBefore):
		return fmt.Errorf("%w (it is valid from %s)", errEarly, cert.NotBefore.Format(time.RFC3339))
	case invalid.Reason == x509.Expired && now.After(cert.NotAfter):
		return fmt.Errorf("%w (it was valid until %s, for %q)", errExpired, cert.NotAfter.Format(time.RFC3339), ownerOf(cert))
	case invalid.Reason == x509.Expired:
		return errAuthorityExpired
	case invalid.Reason == x509.IncompatibleUsage:
		return errUsage
	}
	return fmt.Errorf("%w (%w)", errInvalid, err)
}

// explainHandshake adds what to do to an error of a handshake: otherwise, if the cause is unknown.
func explainHandshake(err error, otherwise reason) error {
	var header tls.RecordHeaderError
	var network *net.OpError
	err = explainAlert(err)
	switch {
	case silent(err) || reasonOf(err) != "" || errors.As(err, &network):
		return err
	case errors.As(err, &header):
		return errNotTLS
	}
	return fmt.Errorf("%w (%w)", otherwise, err)
}

// explainAlert adds what to do if the other side has refused this one.
func explainAlert(err error) error {
	if remote, ok := errors.AsType[*net.OpError](err); ok && remote.Op == "remote error" {
		return fmt.Errorf("%w (%w)", errRefused, remote.Err)
	}
	return err
}

// silent reports whether a handshake failed since the other side has gone or sent nothing, as
// probes of load balancers do.
func silent(err error) bool {
	var e net.Error
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.As(err, &e) && e.Timeout()
}

// revoked returns the error for a certificate that was revoked.
func revoked(cert *x509.Certificate) error {
	return fmt.Errorf("%w (it is for %q)", errRevoked, ownerOf(cert))
}

// ownerOf returns the name in a certificate, for a message.
func ownerOf(cert *x509.Certificate) string {
	if i, err := IdentityOf(cert); err == nil {
		return clean(i.Name)
	}
	return clean(cert.Subject.CommonName)
}
