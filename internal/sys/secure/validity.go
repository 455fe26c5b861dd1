package secure

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"

	"veche/internal/sys/keyfile"
)

// Validities returns the certificates that the keys depend on, with the first to expire first. It is for
// the status and the metrics of veche. There are none if k is nil or comes from a secret.
func (k *Keys) Validities() []keyfile.Validity {
	if k == nil {
		return nil
	}
	return k.current.Load().dates.at(time.Now())
}

// dates are the periods of the certificates in a keySet.
type dates struct {
	own     []keyfile.Validity // from the owner's certificates up to their authorities
	trusted []keyfile.Validity // the other authorities, by expiry
	last    time.Time          // when the last of all authorities expires
}

// at returns the certificates that matter at some time. Files keep authorities that have long expired,
// so another one than the owner's counts only while it is valid, or if none is left.
func (d *dates) at(now time.Time) []keyfile.Validity {
	all := slices.Clone(d.own)
	for _, v := range d.trusted {
		if valid := !now.Before(v.Start) && !now.After(v.Expiry); (valid || now.After(d.last)) && len(all) < len(d.own)+trustedShown {
			all = append(all, v)
		}
	}
	return keyfile.ByExpiry(all)
}

// datesOf returns the dates of a set that was read from files.
func (k *Keys) datesOf(s *keySet) (d dates) {
	place := keyfile.Own
	if f := k.files; f != nil && f.AnyServer && f.Use != ForCommand {
		if f.Use == ForPeers && !f.Verifies() {
			return d // no member looks at the dates
		}
		place = keyfile.SelfSigned
	}
	add := func(pair *tls.Certificate, file string) {
		if file == "" {
			return
		}
		d.own = append(d.own, keyfile.ValidityOf(pair.Leaf, file, place))
		for _, c := range s.issuers(pair) {
			if slices.Contains(s.authorities, c) {
				d.own = append(d.own, keyfile.ValidityOf(c, k.paths[authoritiesFile], keyfile.Authority))
			} else {
				d.own = append(d.own, keyfile.ValidityOf(c, file, keyfile.Chain))
			}
		}
	}
	add(&s.cert, k.paths[certFile])
	add(&s.dialing, k.paths[clientCertFile])
	for _, a := range slices.SortedStableFunc(slices.Values(s.authorities), compareExpiry) {
		renews := func(b *x509.Certificate) bool {
			return b.NotAfter.After(a.NotAfter) && bytes.Equal(a.RawSubject, b.RawSubject) && bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
		}
		v := keyfile.ValidityOf(a, k.paths[authoritiesFile], keyfile.Authority)
		if d.last = a.NotAfter; !slices.Contains(d.own, v) && !slices.ContainsFunc(s.authorities, renews) {
			d.trusted = append(d.trusted, v)
		}
	}
	return d
}

// issuers returns the way from a certificate to an authority, as far as the set knows it. Of several
// issuers it takes the one that lasts longest. Unlike a verification, it also finds those that have expired.
func (s *keySet) issuers(pair *tls.Certificate) (way []*x509.Certificate) {
	shown, _ := x509.ParseCertificates(slices.Concat(pair.Certificate[1:]...)) // parsePair has checked them
	for c := pair.Leaf; !slices.Contains(s.authorities, c); way = append(way, c) {
		signers := slices.DeleteFunc(slices.Concat(s.authorities, shown), func(by *x509.Certificate) bool {
			return slices.Contains(way, by) || !bytes.Equal(c.RawIssuer, by.RawSubject) || c.CheckSignatureFrom(by) != nil
		})
		if len(signers) == 0 {
			break
		}
		c = slices.MaxFunc(signers, compareExpiry)
	}
	return way
}

func compareExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
