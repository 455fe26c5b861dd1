package secret

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"slices"
	"time"
)

// Members of different releases must derive the same authority, so these never change.
const (
	derivation    = "veche: the authority of a secret, version 1"
	authorityName = "veche secret"
)

// Issue makes a certificate from a template, with a new key. It also returns the authorities of the secrets.
//
// The certificate is signed by an intermediate, which each authority signs in turn. So two programs
// accept each other if they share any secret, and the order of the secrets does not matter.
// Nothing expires, since only a change of the secret can lock somebody out.
func Issue(secrets []string, template x509.Certificate) (pair tls.Certificate, authorities []*x509.Certificate, err error) {
	middle := authorityTemplate(authorityName + " intermediate")
	middle.MaxPathLenZero = true
	middleKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return pair, nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return pair, nil, err
	}
	template.NotBefore, template.NotAfter = middle.NotBefore, middle.NotAfter
	leaf, err := sign(&template, key, middle, middleKey)
	if err != nil {
		return pair, nil, err
	}
	pair = tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key, Leaf: leaf}
	for _, s := range secrets {
		authority, authorityKey, err := authorityOf(s)
		if err != nil {
			return pair, nil, err
		}
		signed, err := sign(middle, middleKey, authority, authorityKey)
		if err != nil {
			return pair, nil, err
		}
		pair.Certificate, authorities = append(pair.Certificate, signed.Raw), append(authorities, authority)
	}
	return pair, authorities, nil
}

// Derived reports whether a chain of certificates claims to be from Issue. It verifies nothing.
func Derived(chain []*x509.Certificate) bool {
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return c.Issuer.CommonName == authorityName })
}

// authorityOf returns the authority of a secret. Its key is one of Ed25519, for which any 32 bytes will do.
func authorityOf(secret string) (*x509.Certificate, crypto.Signer, error) {
	seed, err := hkdf.Key(sha256.New, []byte(secret), nil, derivation, ed25519.SeedSize)
	if err != nil {
		return nil, nil, err
	}
	key, template := ed25519.NewKeyFromSeed(seed), authorityTemplate(authorityName)
	cert, err := sign(template, key, template, key)
	return cert, key, err
}

func authorityTemplate(name string) *x509.Certificate {
	return &x509.Certificate{
		Subject:   pkix.Name{CommonName: name},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // RFC 5280's date for no end
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
}

func sign(template *x509.Certificate, key crypto.Signer, parent *x509.Certificate, parentKey crypto.Signer) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), parentKey)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}
