package secure

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"slices"
	"time"

	"veche/internal/sys/keyfile"
)

// Authority signs the certificates of a cluster.
type Authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// Pair is a certificate with its key, both in PEM form.
type Pair struct{ Cert, Key []byte }

// clockSkew is how much earlier than now a certificate begins to be valid, for clocks that are
// slow.
const clockSkew = 5 * time.Minute

// NewAuthority returns a new authority.
func NewAuthority(cluster string, valid time.Duration) (*Authority, Pair, error) {
	t := template(Identity{Cluster: cluster, Name: "authority"}, valid)
	t.IsCA, t.BasicConstraintsValid = true, true
	t.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	p, cert, key, err := sign(t, nil)
	return &Authority{cert, key}, p, err
}

// OpenAuthority returns the authority with a key. The certificates may be those of several, as
// in ca.crt.
func OpenAuthority(p Pair) (*Authority, error) {
	certs, err := ParseCertificates(p.Cert)
	if err != nil {
		return nil, fmt.Errorf("the authority's certificate: %w", err)
	}
	blocks, err := keyfile.Blocks(p.Key, keyfile.Key, keyfile.Certificate)
	if err != nil {
		return nil, fmt.Errorf("the authority's key: %w", err)
	}
	if !bytes.Contains(encodeCertificates(certs), keyfile.Encode(blocks, keyfile.Certificate)) {
		return nil, errors.New("the file of the authority's key has a certificate that is not among those of the authority")
	}
	block, _ := pem.Decode(keyfile.Encode(blocks, keyfile.Key))
	if block == nil {
		return nil, fmt.Errorf("the authority's key is not in PEM form")
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("the authority's key: %w", err)
	}
	if signer, ok := key.(*ecdsa.PrivateKey); ok {
		for _, c := range certs {
			if signer.PublicKey.Equal(c.PublicKey) {
				return &Authority{c, signer}, nil
			}
		}
	}
	return nil, fmt.Errorf("the authority's key belongs to none of its certificates")
}

// Expires returns when the authority expires, and all its certificates with it.
func (a *Authority) Expires() time.Time { return a.cert.NotAfter }

// Revoke returns the file ca.crl with more certificates in it. Lists of other authorities stay
// as they are.
func (a *Authority) Revoke(file []byte, certs []*x509.Certificate) ([]byte, error) {
	now := time.Now()
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: now.Add(-clockSkew), NextUpdate: a.cert.NotAfter}
	lists, err := keyfile.Lists(file)
	if err != nil {
		return nil, err
	}
	var others []byte
	for _, l := range lists {
		if l.CheckSignatureFrom(a.cert) != nil {
			others = append(others, encodeList(l.Raw)...)
			continue
		}
		if l.Number != nil {
			list.Number.Add(list.Number, l.Number)
		}
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, l.RevokedCertificateEntries...)
	}
	for _, c := range certs {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: c.SerialNumber, RevocationTime: now})
	}
	der, err := x509.CreateRevocationList(rand.Reader, list, a.cert, a.key)
	if err != nil {
		return nil, err
	}
	return append(encodeList(der), others...), nil
}

// ListsOf returns the lists in a file ca.crl that are signed by authorities. A server refuses others.
func ListsOf(file []byte, authorities []*x509.Certificate) []byte {
	all, err := keyfile.Lists(file)
	if err != nil {
		return file // what is damaged is for people to decide
	}
	lists := []byte{}
	for _, l := range all {
		if slices.ContainsFunc(authorities, func(a *x509.Certificate) bool { return l.CheckSignatureFrom(a) == nil }) {
			lists = append(lists, encodeList(l.Raw)...)
		}
	}
	return lists
}

func encodeList(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: keyfile.Revocations, Bytes: der})
}

func encodeCertificates(certs []*x509.Certificate) (file []byte) {
	for _, c := range certs {
		file = append(file, pem.EncodeToMemory(&pem.Block{Type: keyfile.Certificate, Bytes: c.Raw})...)
	}
	return file
}

// Issue returns a new certificate. hosts are the names and addresses by which programs that
// know nothing of members find a server.
func (a *Authority) Issue(i Identity, hosts []string, valid time.Duration) (Pair, error) {
	p, _, _, err := sign(ownerTemplate(i, hosts, valid), a)
	return p, err
}

// ownerTemplate returns the template for the certificate of a member or a client.
func ownerTemplate(i Identity, hosts []string, valid time.Duration) *x509.Certificate {
	t := template(i, valid)
	t.URIs = []*url.URL{i.URI()}
	t.KeyUsage = x509.KeyUsageDigitalSignature
	t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if i.Role == Member {
		t.ExtKeyUsage = append(t.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	addHosts(t, hosts)
	return t
}

func addHosts(t *x509.Certificate, hosts []string) {
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, h)
		}
	}
}

// LocalHosts are the names and addresses of each machine for itself.
var LocalHosts = []string{"localhost", "127.0.0.1", "::1"}

// Hosts returns the names and addresses in a certificate, with LocalHosts last.
func Hosts(cert *x509.Certificate) []string {
	all := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		all = append(all, ip.String())
	}
	slices.SortStableFunc(all, func(a, b string) int {
		return cmp.Compare(slices.Index(LocalHosts, a), slices.Index(LocalHosts, b))
	})
	return all
}

func template(i Identity, valid time.Duration) *x509.Certificate {
	now := time.Now()
	return &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{i.Cluster}, CommonName: i.Name[:min(len(i.Name), 64)]},
		NotBefore: now.Add(-clockSkew), NotAfter: now.Add(valid),
	}
}

// sign returns a certificate with a new key, signed by a or, if it is nil, by that key.
func sign(t *x509.Certificate, a *Authority) (p Pair, cert *x509.Certificate, key *ecdsa.PrivateKey, err error) {
	if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return p, nil, nil, err
	}
	parent, signer := t, key
	if a != nil {
		parent, signer = a.cert, a.key
	}
	der, err := x509.CreateCertificate(rand.Reader, t, parent, &key.PublicKey, signer)
	if err != nil {
		return p, nil, nil, err
	}
	if cert, err = x509.ParseCertificate(der); err != nil {
		return p, nil, nil, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return p, nil, nil, err
	}
	p.Cert = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	p.Key = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})
	return p, cert, key, nil
}
