// Package certstore keeps the directory of veche certs: an authority, what it has issued and
// revoked, and a directory of keys for each owner.
package certstore

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/sys/keyfile"
	"veche/internal/sys/secure"
)

// The files in the directory of veche certs. Those without a comment are copied for all.
const (
	AuthorityCert = "ca.crt"
	authorityKey  = "ca.key" // for the authority alone
	revokedFile   = "ca.crl"
	tokensFile    = "tokens"     // copied for servers
	recordFile    = "issued.crt" // what can be revoked
)

// Files are the names of all these files.
var Files = []string{AuthorityCert, authorityKey, revokedFile, tokensFile, recordFile}

const (
	ownerCert = "tls.crt"
	ownerKey  = "tls.key"
)

// Store is the directory of veche certs.
type Store struct {
	dir         string
	signer      *secure.Authority // nil if the key is elsewhere
	Authorities []byte            // those of others may have been added
	revoked     []byte            // nil, like the tokens, if there is no such file
	Tokens      []byte
	Issued      []Cert // the oldest first
	Warnings    []string
}

// Cert is a certificate that was issued.
type Cert struct {
	Cert  *x509.Certificate
	Owner secure.Identity
}

// Open reads the directory, which may be empty.
func Open(dir string) (*Store, error) {
	s := &Store{dir: dir}
	var key, record []byte
	for k, into := range []*[]byte{&s.Authorities, &key, &s.revoked, &s.Tokens, &record} {
		b, err := os.ReadFile(filepath.Join(dir, Files[k]))
		if err != nil && !keyfile.Absent(filepath.Join(dir, Files[k]), err) {
			return nil, cli.Failf("%s cannot be read: %v", filepath.Join(dir, Files[k]), cli.PlainPathError(err))
		}
		*into = keyfile.Text(b)
	}
	if len(s.Authorities) == 0 && len(key) > 0 {
		return nil, cli.Failf("%s has a key of an authority, but not its certificate %s; put that back, use another --dir, or remove %s if the command that made it was interrupted", dir, AuthorityCert, authorityKey)
	}
	if err := s.checkShared(); err != nil {
		return nil, err
	}
	if len(key) > 0 {
		var err error
		if s.signer, err = secure.OpenAuthority(secure.Pair{Cert: s.Authorities, Key: key}); err != nil {
			return nil, cli.Failf("%s and %s in %s: %v", AuthorityCert, authorityKey, dir, err)
		}
	}
	if len(record) == 0 {
		return s, nil
	}
	certs, err := keyfile.Certificates(record)
	if err != nil {
		return nil, cli.Failf("%s: %v", filepath.Join(dir, recordFile), err)
	}
	for _, cert := range certs {
		owner, err := secure.IdentityOf(cert)
		if err != nil {
			return nil, cli.Failf("%s: %v", filepath.Join(dir, recordFile), err)
		}
		s.Issued = append(s.Issued, Cert{cert, owner})
	}
	return s, nil
}

// checkShared returns an error if servers would refuse a file that share copies for them. It
// leaves out the revocation lists of authorities that were removed, with a warning.
func (s *Store) checkShared() error {
	if _, err := keyfile.Tokens(s.Tokens, secure.GoodName); err != nil {
		return cli.Failf("%s: %v", filepath.Join(s.dir, tokensFile), err)
	}
	if len(s.Authorities) == 0 && s.revoked == nil {
		return nil
	}
	certs, err := keyfile.Certificates(s.Authorities)
	if err != nil {
		return cli.Failf("%s: %v", filepath.Join(s.dir, AuthorityCert), err)
	}
	if s.revoked == nil {
		return nil
	}
	name := filepath.Join(s.dir, revokedFile)
	lists, err := keyfile.Lists(s.revoked)
	if err != nil {
		return cli.Failf("%s: %v", name, err)
	}
	if len(s.revoked) == 0 {
		return cli.Failf("%s is empty, which would make revoked certificates valid again: put back a server's copy, or remove the file", name)
	}
	for k, l := range lists {
		switch {
		case slices.ContainsFunc(certs, func(a *x509.Certificate) bool { return l.CheckSignatureFrom(a) == nil }):
		case slices.ContainsFunc(certs, func(a *x509.Certificate) bool {
			return len(a.SubjectKeyId) > 0 && bytes.Equal(a.SubjectKeyId, l.AuthorityKeyId)
		}):
			return cli.Failf("%s: list %d is damaged, since its signature is wrong: copy it again", name, k+1)
		default:
			s.Warnings = append(s.Warnings, fmt.Sprintf("%s: list %d is left out, since no authority in %s has signed it.", name, k+1, AuthorityCert))
		}
	}
	if s.revoked = secure.ListsOf(s.revoked, certs); len(s.revoked) == 0 {
		s.revoked = []byte(keyfile.NoLists) // which replaces the copies of a list whose authority is gone
	}
	return nil
}

// needSigner returns an error if nothing can be signed.
func (s *Store) needSigner() error {
	if s.signer == nil {
		return cli.Usagef("%s is not there, and only that key can sign certificates; put it back for a moment", filepath.Join(s.dir, authorityKey))
	}
	return nil
}

// Found makes the authority.
func (s *Store) Found(cluster string) error {
	a, p, err := secure.NewAuthority(cluster, authorityValid)
	if err != nil {
		return cli.Failf("make an authority: %v", err)
	}
	// The certificate says that there is an authority, so it comes last.
	if err := errors.Join(s.write(authorityKey, p.Key), s.write(AuthorityCert, p.Cert)); err != nil {
		return err
	}
	s.signer, s.Authorities = a, p.Cert
	return nil
}

// Issue makes a certificate. It is in the record before its owner can have it.
func (s *Store) Issue(i secure.Identity, hosts []string) error {
	if err := s.needSigner(); err != nil {
		return err
	}
	p, err := s.signer.Issue(i, hosts, s.lifetime(i))
	if err != nil {
		return cli.Failf("make a certificate for %s: %v", i, err)
	}
	certs, err := secure.ParseCertificates(p.Cert)
	if err != nil {
		return cli.Failf("make a certificate for %s: %v", i, err)
	}
	s.Issued = append(s.Issued, Cert{certs[0], i})
	if err := s.record(); err != nil {
		return err
	}
	return errors.Join(s.write(filepath.Join(i.Name, ownerKey), p.Key), s.write(filepath.Join(i.Name, ownerCert), p.Cert))
}

// record writes down the certificates that are in force.
func (s *Store) record() error {
	var text []byte
	for _, i := range s.Issued {
		if time.Now().Before(i.Cert.NotAfter) || s.Latest(i.Owner.Name).Cert == i.Cert {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.Cert.Raw})...)
		}
	}
	return s.write(recordFile, text)
}

// Revoke ends all certificates and tokens with a name, and removes its directory.
func (s *Store) Revoke(name string) error {
	var certs []*x509.Certificate
	for _, i := range s.Issued {
		if i.Owner.Name == name {
			certs = append(certs, i.Cert)
		}
	}
	s.DropTokens(name)
	if len(certs) == 0 {
		return s.Share()
	}
	if err := s.needSigner(); err != nil {
		return err
	}
	list, err := s.signer.Revoke(s.revoked, certs)
	if err != nil {
		return cli.Failf("%s: %v", filepath.Join(s.dir, revokedFile), err)
	}
	s.revoked = list
	if err := s.write(revokedFile, list); err != nil {
		return err
	}
	s.Issued = slices.DeleteFunc(s.Issued, func(i Cert) bool { return i.Owner.Name == name })
	for _, f := range append(Files, ownerKey, ownerCert, "") {
		os.Remove(filepath.Join(s.dir, name, f)) // files of others keep the directory
	}
	return errors.Join(s.record(), s.Share())
}

// Share writes the tokens, and copies into each directory what its owner needs. A command that was
// interrupted may have left a key without its certificate.
func (s *Store) Share() error {
	if s.Tokens != nil {
		if err := s.write(tokensFile, s.Tokens); err != nil {
			return err
		}
	}
	for _, name := range s.Names() {
		l := s.Latest(name)
		if l == nil {
			continue // has only a token
		}
		err := s.write(filepath.Join(name, AuthorityCert), s.Authorities)
		if err == nil && s.revoked != nil {
			err = s.write(filepath.Join(name, revokedFile), s.revoked)
		}
		key, _ := os.ReadFile(filepath.Join(s.dir, name, ownerKey)) // it may be elsewhere
		cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: l.Cert.Raw})
		if _, other := tls.X509KeyPair(cert, keyfile.Text(key)); err == nil && other == nil {
			err = s.write(filepath.Join(name, ownerCert), cert)
		}
		if err == nil && s.Tokens != nil && l.Owner.Role == secure.Member {
			err = s.write(filepath.Join(name, tokensFile), s.Tokens)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// write replaces a file, which is there in whole or not at all.
func (s *Store) write(name string, text []byte) error {
	name = filepath.Join(s.dir, name)
	part := name + ".part"
	err := os.MkdirAll(filepath.Dir(name), 0o700)
	if err == nil {
		os.Remove(part) // of an interrupted command
		var f *os.File
		if f, err = os.OpenFile(part, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600); err == nil {
			_, err = f.Write(text)
			err = errors.Join(err, f.Sync(), f.Close())
		}
	}
	if err == nil {
		err = errors.Join(os.Rename(part, name), cli.SyncDir(filepath.Dir(name)))
	}
	if err != nil {
		return cli.DiskError(cli.PlainPathError(err), s.dir, name+" cannot be written")
	}
	return nil
}

// Cluster returns the name of the cluster, or "" before the first certificate.
func (s *Store) Cluster() string {
	if len(s.Issued) == 0 {
		return ""
	}
	return s.Issued[0].Owner.Cluster
}

// Servers returns the newest certificate of each server.
func (s *Store) Servers() (all []*Cert) {
	for _, name := range s.Names() {
		if l := s.Latest(name); l != nil && l.Owner.Role == secure.Member {
			all = append(all, l)
		}
	}
	return all
}

// Latest returns the newest certificate with a name, or nil.
func (s *Store) Latest(name string) *Cert {
	for k := range slices.Backward(s.Issued) {
		if s.Issued[k].Owner.Name == name {
			return &s.Issued[k]
		}
	}
	return nil
}

// Names returns who has a certificate or a token, in alphabetical order.
func (s *Store) Names() []string {
	var all []string
	for _, i := range s.Issued {
		all = append(all, i.Owner.Name)
	}
	for _, i := range s.TokenOwners() {
		all = append(all, i.Name)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// TokenOwners returns who has a token.
func (s *Store) TokenOwners() (all []secure.Identity) {
	for line := range strings.Lines(string(s.Tokens)) {
		if f := strings.Fields(line); len(f) == 3 && f[0][0] != '#' {
			role, _ := secure.ParseRole(f[0])
			all = append(all, secure.Identity{Role: role, Name: f[1]})
		}
	}
	return all
}

// DropTokens removes the tokens with a name. What remains ends with a whole line, also if the file
// was edited.
func (s *Store) DropTokens(name string) {
	var rest strings.Builder
	for line := range strings.Lines(string(s.Tokens)) {
		if f := strings.Fields(line); len(f) != 3 || f[1] != name {
			rest.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	if s.Tokens != nil {
		s.Tokens = []byte(rest.String())
	}
}

// Of veche certs.
const (
	authorityValid = 10 * 365 * 24 * time.Hour
	certValid      = 2 * 365 * 24 * time.Hour // browsers refuse certificates for more than 825 days
	serversApart   = 7 * 24 * time.Hour       // time to notice that a server has dropped out
)

// lifetime returns how long a new certificate is valid. Those of servers end on different days, so that
// a cluster whose warnings go unread loses one member before it loses its majority.
func (s *Store) lifetime(i secure.Identity) time.Duration {
	valid := min(certValid, time.Until(s.signer.Expires()))
	coincides := func(c *Cert) bool { return c.Owner != i && (time.Until(c.Cert.NotAfter)-valid).Abs() < serversApart/2 }
	for i.Role == secure.Member && valid > certValid/2 && slices.ContainsFunc(s.Servers(), coincides) {
		valid -= serversApart
	}
	return valid
}
