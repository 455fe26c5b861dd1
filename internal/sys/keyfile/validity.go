package keyfile

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A certificate is due in its last dueWithin, or in the last of dueParts of its life if that is shorter.
// Tools that renew short-lived certificates commonly do so when a third is left.
const (
	dueWithin = 14 * 24 * time.Hour
	dueParts  = 5
)

// A Place is what a certificate is to a member.
type Place string

// The places of certificates.
const (
	Own        Place = "own"
	SelfSigned Place = "self-signed" // the server has made it, and renews it at a start
	Chain      Place = "chain"
	Authority  Place = "authority"
)

// A Validity is the period in which a certificate is accepted. Its texts are valid UTF-8.
type Validity struct {
	File          string
	Place         Place
	Subject       string
	Start, Expiry time.Time
}

// ValidityOf returns the Validity of a certificate in a file.
func ValidityOf(c *x509.Certificate, file string, place Place) Validity {
	return Validity{strings.ToValidUTF8(file, "?"), place, strings.ToValidUTF8(c.Subject.String(), "?"), c.NotBefore.UTC(), c.NotAfter.UTC()}
}

// ByExpiry sorts a list in place. Of those that differ only in their dates it keeps the first to expire,
// since metrics must differ in their labels.
func ByExpiry(all []Validity) []Validity {
	slices.SortStableFunc(all, func(a, b Validity) int { return a.Expiry.Compare(b.Expiry) })
	seen := map[Validity]bool{}
	return slices.DeleteFunc(all, func(v Validity) bool {
		labels := Validity{File: v.File, Place: v.Place, Subject: v.Subject}
		repeated := seen[labels]
		seen[labels] = true
		return repeated
	})
}

// Due reports whether the certificate is near its end, or beyond it.
func (v Validity) Due(now time.Time) bool {
	return v.Expiry.Sub(now) < min(dueWithin, v.Expiry.Sub(v.Start)/dueParts)
}

// Warning returns what is wrong with the certificate and what to do, or "".
func (v Validity) Warning(now time.Time) string {
	what, remedy := "the certificate", "put a newer one in its place"
	switch name := cmp.Or(v.Subject, "without a name"); v.Place {
	case SelfSigned:
		remedy = "restart the server, which then makes a new one"
	case Chain:
		what = "the intermediate certificate " + name
	case Authority:
		what, remedy = "the certificate of the authority "+name, "change the authority, or remove it from the file if it is no longer used"
	}
	switch {
	case now.Before(v.Start):
		return fmt.Sprintf("%s in %s is not valid before %s; check the clocks", what, v.File, v.Start.Format(time.RFC3339))
	case now.After(v.Expiry):
		return fmt.Sprintf("%s in %s expired at %s; %s", what, v.File, v.Expiry.Format(time.RFC3339), remedy)
	case v.Due(now):
		return fmt.Sprintf("%s in %s expires at %s; %s", what, v.File, v.Expiry.Format(time.RFC3339), remedy)
	}
	return ""
}
