package testpki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"
)

// A Shape is the way in which a tool makes and writes certificates.
type Shape struct {
	Name         string
	RSA          bool // else ECDSA
	PKCS8        bool // else PKCS #1 or SEC 1
	Intermediate bool // signs the certificates, and follows each in its file
}

// The shapes of some tools.
var (
	KubeadmShape = Shape{Name: "kubeadm", RSA: true}
	Cfssl        = Shape{Name: "cfssl"}
	CertManager  = Shape{Name: "cert-manager", PKCS8: true, Intermediate: true}
	Shapes       = []Shape{KubeadmShape, Cfssl, CertManager}
)

// Usages of certificates.
var (
	Server = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	Client = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	Both   = slices.Concat(Server, Client)
)

// An Authority signs certificates.
type Authority struct {
	File string // has the root's certificate

	t      testing.TB
	shape  Shape
	root   *x509.Certificate
	signer *x509.Certificate // the root or the intermediate
	key    crypto.Signer     // of signer
}

// A Pair is a certificate with its key.
type Pair struct {
	Cert, Key string // files
	TLS       tls.Certificate
}

// rsaKeys are shared by all authorities and all other certificates, since RSA keys take long to make.
var rsaKeys = sync.OnceValues(func() ([2]*rsa.PrivateKey, error) {
	var keys [2]*rsa.PrivateKey
	var err error
	for k := 0; k < len(keys) && err == nil; k++ {
		keys[k], err = rsa.GenerateKey(rand.Reader, 2048)
	}
	return keys, err
})

// New returns a new authority.
func New(t testing.TB, shape Shape) *Authority {
	t.Helper()
	a := &Authority{t: t, shape: shape, File: filepath.Join(t.TempDir(), "ca.crt")}
	authority := func(name string) {
		c := template(name + " " + rand.Text())
		c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign
		a.signer, a.key = a.sign(c)
	}
	authority("root")
	a.root = a.signer
	if shape.Intermediate {
		authority("intermediate")
	}
	a.write(a.File, encode("CERTIFICATE", a.root.Raw))
	return a
}

func template(commonName string) *x509.Certificate {
	now := time.Now()
	return &x509.Certificate{Subject: pkix.Name{CommonName: commonName}, NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(1, 0, 0)}
}

// Issue returns a new certificate in a new directory. hosts are names and addresses.
func (a *Authority) Issue(commonName string, usages []x509.ExtKeyUsage, hosts ...string) Pair {
	a.t.Helper()
	return a.IssueChanged(commonName, usages, hosts, func(*x509.Certificate) {})
}

// IssueChanged is Issue for a certificate that change may alter before it is signed.
func (a *Authority) IssueChanged(commonName string, usages []x509.ExtKeyUsage, hosts []string, change func(*x509.Certificate)) Pair {
	a.t.Helper()
	c := template(commonName)
	c.KeyUsage, c.ExtKeyUsage = x509.KeyUsageDigitalSignature|x509.KeyUsageKeyEncipherment, usages
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, h)
		}
	}
	change(c)
	cert, key := a.sign(c)
	chain, secret := encode("CERTIFICATE", cert.Raw), a.encodeKey(key)
	if a.shape.Intermediate {
		chain = append(chain, encode("CERTIFICATE", a.signer.Raw)...)
	}
	dir := a.t.TempDir()
	p := Pair{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key")}
	a.write(p.Cert, chain)
	a.write(p.Key, secret)
	var err error
	p.TLS, err = tls.X509KeyPair(chain, secret)
	a.must(err)
	return p
}

// Revoke returns a list in DER that revokes certificates.
func (a *Authority) Revoke(pairs ...Pair) []byte {
	a.t.Helper()
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().AddDate(0, 1, 0)}
	for _, p := range pairs {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: p.TLS.Leaf.SerialNumber, RevocationTime: time.Now()})
	}
	der, err := x509.CreateRevocationList(rand.Reader, list, a.signer, a.key)
	a.must(err)
	return der
}

// Config returns the configuration of a client that trusts a. It shows p, if that is not the zero
// Pair, whichever authorities the server asks for.
func (a *Authority) Config(p Pair) *tls.Config {
	roots := x509.NewCertPool()
	roots.AddCert(a.root)
	return &tls.Config{RootCAs: roots, GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &p.TLS, nil }}
}

// sign returns c with a new key, signed by a, or by that key if a has none yet.
func (a *Authority) sign(c *x509.Certificate) (*x509.Certificate, crypto.Signer) {
	var key crypto.Signer
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	a.must(err)
	if a.shape.RSA {
		keys, err := rsaKeys()
		a.must(err)
		if key = keys[0]; c.IsCA {
			key = keys[1]
		}
	}
	parent, signer := a.signer, a.key
	if parent == nil {
		parent, signer = c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), signer)
	a.must(err)
	cert, err := x509.ParseCertificate(der)
	a.must(err)
	return cert, key
}

func (a *Authority) encodeKey(key crypto.Signer) []byte {
	label := "PRIVATE KEY"
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if !a.shape.PKCS8 {
		switch key := key.(type) {
		case *rsa.PrivateKey:
			label, der = "RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key)
		case *ecdsa.PrivateKey:
			label = "EC PRIVATE KEY"
			der, err = x509.MarshalECPrivateKey(key)
		}
	}
	a.must(err)
	return encode(label, der)
}

func encode(label string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der})
}

func (a *Authority) write(name string, b []byte) { a.must(os.WriteFile(name, b, 0o600)) }

func (a *Authority) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

// Kubeadm has the certificates that kubeadm makes for the etcd of one node.
type Kubeadm struct{ Server, Peer, Healthcheck, APIServer Pair }

// Kubeadm returns the certificates of a node on loopback.
func (a *Authority) Kubeadm(node string) Kubeadm {
	a.t.Helper()
	hosts := []string{"localhost", node, "127.0.0.1", "::1"}
	return Kubeadm{
		Server: a.Issue(node, Both, hosts...), Peer: a.Issue(node, Both, hosts...),
		Healthcheck: a.Issue("kube-etcd-healthcheck-client", Client), APIServer: a.Issue("kube-apiserver-etcd-client", Client),
	}
}

// Flags returns etcd's flags by which a server shows p and requires certificates of a. prefix is ""
// for clients, or "peer-".
func (a *Authority) Flags(prefix string, p Pair) []string {
	return []string{"--" + prefix + "cert-file=" + p.Cert, "--" + prefix + "key-file=" + p.Key, "--" + prefix + "trusted-ca-file=" + a.File, "--" + prefix + "client-cert-auth=true"}
}

// ClientFlags returns the flags by which etcdctl and veche's commands show p and trust a.
func (a *Authority) ClientFlags(p Pair) []string {
	return []string{"--cacert=" + a.File, "--cert=" + p.Cert, "--key=" + p.Key}
}
