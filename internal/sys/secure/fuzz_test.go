package secure

import (
	"crypto/x509"
	"net/url"
	"testing"
	"time"
)

// FuzzIdentityOf checks that a URI names an owner only in one form, and that each owner that it
// can name survives the way through a certificate.
func FuzzIdentityOf(f *testing.F) {
	for _, s := range []string{"veche://prod/member/n1", "VECHE://a_b.C-1/reader/x.y", "veche://prod/member/n1?", "veche:prod/member/n1", "veche://u@prod:1/member/n%31#a", "spiffe://prod/n1"} {
		f.Add(s)
	}
	a, _, err := NewAuthority("prod", time.Hour)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, s string) {
		u, err := url.Parse(s)
		if err != nil {
			return
		}
		i, err := IdentityOf(&x509.Certificate{URIs: []*url.URL{u}})
		if err != nil {
			return
		}
		if u.String() != i.URI().String() || i.Role == Nobody || !GoodName(i.Cluster) || !GoodName(i.Name) {
			t.Fatalf("%q is that of %+v", s, i)
		}
		p, err := a.Issue(i, nil, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		certs, err := ParseCertificates(p.Cert)
		if err != nil {
			t.Fatalf("%q cannot be in a certificate: %v", s, err)
		}
		if got, err := IdentityOf(certs[0]); got != i || err != nil {
			t.Fatalf("%q became %+v, %v", s, got, err)
		}
	})
}

// FuzzTokens checks that no file lets in a member, or a client without a name.
func FuzzTokens(f *testing.F) {
	_, line := NewToken(Writer, "job")
	f.Add([]byte("# ours\n" + line))
	f.Add([]byte("member n1 " + line[len("writer job "):]))
	f.Fuzz(func(t *testing.T, b []byte) {
		tokens, err := parseTokens(b, "prod")
		for _, i := range tokens {
			if err == nil && (i.Role == Nobody || i.Role >= Member || !GoodName(i.Name) || i.Cluster != "prod") {
				t.Fatalf("lets in %+v", i)
			}
		}
	})
}
