package secure

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"veche/internal/sys/keyfile"
)

// Files name certificates without a veche:// URI, and say whom to trust, as etcd's settings do.
// Such certificates have no roles: a completed handshake gives access. All files are optional,
// but a listener needs Cert and Key.
type Files struct {
	// Cert and Key are shown to the other side. ClientCert and ClientKey, if set, are shown
	// instead when dialing.
	Cert, Key, ClientCert, ClientKey string
	// Authorities are those that the other side's certificate must be from. If the file is named,
	// listeners require a certificate. Otherwise the authorities of the system are used.
	Authorities string
	// Revoked has revocation lists, in PEM or DER.
	Revoked string

	// ClientAuth makes listeners require a certificate, and Conn.CommonName return its name.
	ClientAuth bool
	// AllowedNames and AllowedHosts, if not empty, admit only clients and members whose certificate
	// has one of these common names, or covers one of these hosts.
	AllowedNames, AllowedHosts []string
	// AnySource lets a member connect from an address that its certificate does not cover.
	AnySource bool
	// AnyServer makes dialers accept every certificate, as self-signed ones need.
	AnyServer bool
	// Use says what the keys are for.
	Use Use

	// MinVersion, MaxVersion and CipherSuites are those of tls.Config.
	MinVersion, MaxVersion uint16
	CipherSuites           []uint16
}

// Use is what Files are for.
type Use uint8

// The uses of Files.
const (
	ForCommand Use = iota // a client, which speaks TLS to an address without a scheme
	ForClients            // the client ports of a server
	ForPeers              // the peer ports of a server
)

// Verifies reports whether listeners require a certificate.
func (f *Files) Verifies() bool { return f.ClientAuth || f.Authorities != "" }

// OpenFiles reads the files that f names. The log is that of Open.
func OpenFiles(f Files, log *slog.Logger) (*Keys, error) {
	k := newKeys(log)
	k.files = &f
	k.paths = [fileCount]string{
		certFile: f.Cert, keyFile: f.Key, clientCertFile: f.ClientCert, clientKeyFile: f.ClientKey,
		authoritiesFile: f.Authorities, revokedFile: f.Revoked,
	}
	k.dir = directoryOf(k.paths[:])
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

// parseFiles returns the set that the files of OpenFiles hold. Its own certificates are not
// verified, since they may be from other authorities than those of the other side.
func parseFiles(files [fileCount][]byte, paths *[fileCount]string) (s *keySet, err error) {
	s = &keySet{files: files, revoked: map[serial]bool{}}
	pair := func(cert, key int) (tls.Certificate, error) {
		pair, chain, err := parsePair(files[cert], files[key], paths[cert], paths[key])
		if err == nil && (s.until.IsZero() || chain[0].NotAfter.Before(s.until)) {
			s.until = chain[0].NotAfter
		}
		return pair, err
	}
	if paths[certFile] != "" {
		if s.cert, err = pair(certFile, keyFile); err != nil {
			return nil, err
		}
	}
	if s.dialing = s.cert; paths[clientCertFile] != "" {
		if s.dialing, err = pair(clientCertFile, clientKeyFile); err != nil {
			return nil, err
		}
	}
	if paths[authoritiesFile] != "" {
		if s.authorities, s.roots, err = parseRoots(files[authoritiesFile]); err != nil {
			return nil, fmt.Errorf("%s: %w", paths[authoritiesFile], err)
		}
	}
	if paths[revokedFile] != "" {
		numbers, err := keyfile.RevokedNumbers(files[revokedFile])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", paths[revokedFile], err)
		}
		for _, n := range numbers {
			s.revoked[serial{number: n.String()}] = true
		}
	}
	return s, nil
}

// parseRoots reads a file of authorities, which may be that of a certificate with its key.
func parseRoots(file []byte) ([]*x509.Certificate, *x509.CertPool, error) {
	blocks, err := keyfile.Blocks(file, keyfile.Certificate, keyfile.Key)
	if err != nil {
		return nil, nil, err
	}
	all, err := keyfile.Certificates(keyfile.Encode(blocks, keyfile.Certificate))
	roots := x509.NewCertPool()
	for _, a := range all {
		roots.AddCert(a)
	}
	return all, roots, err
}

// directoryOf returns the directory of the first of paths that is set, for the log.
func directoryOf(paths []string) string {
	if k := slices.IndexFunc(paths, func(p string) bool { return p != "" }); k >= 0 {
		return filepath.Dir(paths[k])
	}
	return ""
}
