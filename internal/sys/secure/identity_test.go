package secure

import (
	"crypto/x509"
	"errors"
	"net/url"
	"testing"
)

// Goal: a certificate identifies its owner only if it has exactly one URI of this package's scheme.
func TestIdentityOf_NeedsExactlyOneName(t *testing.T) {
	owner := Identity{Cluster: "c", Role: Member, Name: "n1"}
	foreign := &url.URL{Scheme: "spiffe", Host: "c", Path: "/member/n1"}
	if got, err := IdentityOf(&x509.Certificate{URIs: []*url.URL{foreign, owner.URI()}}); err != nil || got != owner {
		t.Errorf("%v, %v; want %v", got, err, owner)
	}
	for _, uris := range [][]*url.URL{nil, {foreign}, {owner.URI(), owner.URI()}} {
		if got, err := IdentityOf(&x509.Certificate{URIs: uris}); !errors.Is(err, errNoIdentity) {
			t.Errorf("%v identifies %v, %v", uris, got, err)
		}
	}
}
