package secure

import (
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"

	"veche/internal/sys/secret"
)

const (
	errOtherSecret  = reason("the other side has another secret: give both sides the same one, or the old and the new one while you change it")
	errHasNoSecret  = reason("the other side has certificates, and this one a secret: give both sides the same kind")
	errHasSecret    = reason("the other side has a secret, and this one certificates: give both sides the same kind")
	errSecretNotTLS = reason("the other side does not speak TLS: give it the secret, or correct the address")
	errOtherToken   = reason("the other side has the same secret, but another --cluster-token: correct the address, or the token")
)

// shared is what keys are made from if they come from a secret.
type shared struct {
	source secret.Source
	self   Identity
}

// OpenSecret returns keys that are derived from a secret, for the commands of veche. Whoever has the
// secret can claim any identity. Only members compare the names of their clusters.
func OpenSecret(source secret.Source, self Identity, log *slog.Logger) (*Keys, error) {
	if !GoodName(self.Name) {
		return nil, fmt.Errorf("no certificate can have the name %q; it must begin and end with a letter or a digit, and have no two dots in a row", clean(self.Name))
	}
	if err := source.CheckFile(); err != nil {
		return nil, err
	}
	k := newKeys(log)
	k.shared, k.dir, k.paths[keyFile] = &shared{source, self}, source.File, source.File
	if err := k.readFiles(); err != nil {
		return nil, err
	}
	set, err := k.parse()
	if err != nil {
		return nil, err
	}
	k.current.Store(set)
	k.warn(set)
	return k, nil
}

// parse returns a set with a new certificate. The secret's file is in the place of the key's.
func (s *shared) parse(files [fileCount][]byte) (*keySet, error) {
	secrets, err := s.source.Secrets(files[keyFile])
	if err != nil {
		return nil, err
	}
	set := &keySet{files: files, self: s.self, derived: true, roots: x509.NewCertPool()}
	if set.cert, set.authorities, err = secret.Issue(secrets, *ownerTemplate(s.self, LocalHosts, 0)); err != nil {
		return nil, err
	}
	for _, a := range set.authorities {
		set.roots.AddCert(a)
	}
	set.until = set.cert.Leaf.NotAfter
	return set, nil
}

// explainSecret replaces an error of package x509 about a chain if either side has a secret.
func (s *keySet) explainSecret(err error, chain []*x509.Certificate) error {
	switch derived := secret.Derived(chain); {
	case !errors.Is(err, errUnknown):
	case s.derived && derived:
		return errOtherSecret
	case s.derived:
		return errHasNoSecret
	case derived:
		return errHasSecret
	}
	return err
}

// checkCluster returns an error if the owner of a certificate belongs to another cluster. A secret
// names no cluster, so a client that has it is accepted by each cluster that has it.
func (s *keySet) checkCluster(i Identity) error {
	why := errOtherCluster
	if s.derived {
		why = errOtherToken
	}
	if s.self.Cluster == i.Cluster || s.derived && (s.self.Role != Member || i.Role != Member) {
		return nil
	}
	return fmt.Errorf("%w (it is for %s, and this is %s)", why, i.Cluster, s.self.Cluster)
}
