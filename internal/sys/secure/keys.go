package secure

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"veche/internal/sys/keyfile"
)

// The files of a directory.
const (
	certFile = iota
	keyFile
	authoritiesFile
	revokedFile // may be missing
	tokensFile  // may be missing
	// Only Files have these two.
	clientCertFile
	clientKeyFile
	fileCount
)

var fileNames = [...]string{"tls.crt", "tls.key", "ca.crt", "ca.crl", "tokens"}

// Keys are the certificate, the key and the authorities of one server or client. They are safe
// for concurrent use. With nil Keys the listeners and dialers below use no TLS.
type Keys struct {
	dir     string
	paths   [fileCount]string // empty for a file that is not read
	files   *Files            // nil for a directory of Veche's own certificates
	shared  *shared           // nil unless the keys come from a secret
	log     *slog.Logger
	current atomic.Pointer[keySet]
	latest  [fileCount][]byte // as read last; used by Open and then by Watch only
	tls12   []uint16          // the suites for clients with TLS 1.2; nil if they are refused
	sources sources

	rereading sync.Mutex // in case Watch is called twice

	mu    sync.Mutex // guards all below
	conns map[*Conn]struct{}
	quiet map[string]time.Time // until when a line is not logged again
}

// keySet is what the files held at one time.
type keySet struct {
	files       [fileCount][]byte
	self        Identity
	derived     bool      // from a secret
	until       time.Time // when cert or its authority expires
	dates       dates
	cert        tls.Certificate
	dialing     tls.Certificate // shown instead of cert by dialers with Files
	authorities []*x509.Certificate
	roots       *x509.CertPool
	revoked     map[serial]bool
	tokens      map[[sha256.Size]byte]Identity
}

// serial identifies a certificate. The lists of Files name no issuer.
type serial struct{ issuer, number string }

// Open reads the files in dir. The log receives refusals and what is wrong with newer files; nil
// disables it.
func Open(dir string, log *slog.Logger) (*Keys, error) {
	k := newKeys(log)
	k.dir = dir
	for n, name := range fileNames {
		k.paths[n] = filepath.Join(dir, name)
	}
	err := k.readFiles()
	if err != nil {
		return nil, fmt.Errorf("read the keys: %w; the command veche certs makes them", err)
	}
	set, err := k.parse()
	if err != nil {
		return nil, fmt.Errorf("the keys in %s cannot be used: %w", k.dir, err)
	}
	k.current.Store(set)
	k.warn(set)
	return k, nil
}

func newKeys(log *slog.Logger) *Keys {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &Keys{log: log, conns: map[*Conn]struct{}{}, quiet: map[string]time.Time{}}
}

// AllowTLS12 accepts clients that do not speak TLS 1.3. Members always do. It must be called
// before the first connection.
func (k *Keys) AllowTLS12() { k.tls12 = suites12 }

// AllowSuites is AllowTLS12 with other cipher suites.
func (k *Keys) AllowSuites(suites []uint16) { k.tls12 = suites }

// HasRoles reports whether k are Veche's own certificates, which name their owners and roles.
func (k *Keys) HasRoles() bool { return k != nil && k.files == nil }

// Self returns whose keys they are.
func (k *Keys) Self() Identity { return k.current.Load().self }

// Expires returns until when others accept the certificate.
func (k *Keys) Expires() time.Time { return k.current.Load().until }

// Hosts returns the names and addresses in the certificate, as the function Hosts does.
func (k *Keys) Hosts() []string {
	if k == nil || k.paths[certFile] == "" {
		return nil
	}
	return Hosts(k.current.Load().cert.Leaf)
}

// Watch reads the files again and again until ctx ends. Newer ones are used from then on, also
// for the connections that are open.
func (k *Keys) Watch(ctx context.Context) {
	tick := time.NewTicker(rereadEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			k.reread()
		case <-ctx.Done():
			return
		}
	}
}

// reread uses the files if they have changed, and closes connections that are no longer valid.
func (k *Keys) reread() {
	k.rereading.Lock()
	defer k.rereading.Unlock()
	set, err := k.newer()
	if err != nil {
		k.say("cannot use newer keys; the previous ones remain in use", err, "", "dir", k.dir)
	}
	if set != nil {
		before := k.current.Swap(set)
		k.log.Info("uses newer keys", "dir", k.dir, "expires", set.until)
		if len(set.revoked) < len(before.revoked) {
			k.log.Warn("the newer keys revoke fewer certificates", "dir", k.dir, "before", len(before.revoked), "now", len(set.revoked))
		}
	}
	set = k.current.Load()
	k.warn(set)
	k.mu.Lock()
	open := slices.Collect(maps.Keys(k.conns))
	k.mu.Unlock()
	for _, c := range open {
		if err := c.recheck(set); err != nil {
			if !errors.Is(err, errOtherSecret) {
				k.say("closes a connection", err, c.RemoteAddr().String(), "to", c.Identity().String())
			} else if k.due("removed secret", "", sayEvery) {
				// The other side may have got the new secret since.
				k.log.Info("closes the connections that were made with a removed secret; programs that have the new one connect again")
			}
			k.forget(c)
			c.raw.Close() // at once, since a goodbye could wait; the owner notices it, and closes c
		}
	}
}

// forget removes a connection from those that are verified again.
func (k *Keys) forget(c *Conn) {
	k.mu.Lock()
	defer k.mu.Unlock()
	c.closed = true
	delete(k.conns, c)
}

// newer returns what the files hold, or nil if they have not changed. Those that differ from the
// previous reading are left for the next one, since more may be about to be replaced.
func (k *Keys) newer() (*keySet, error) {
	before, previous := k.current.Load(), k.latest
	err := k.readFiles()
	if !sameFiles(&previous, &k.latest) || err == nil && sameFiles(&before.files, &k.latest) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	set, err := k.parse()
	if err == nil && set.self != before.self {
		err = fmt.Errorf("tls.crt is that of %s in the cluster %s, and this is %s in %s: put the right one there, or start again",
			set.self, set.self.Cluster, before.self, before.self.Cluster)
	}
	if err == nil && set.emptyList() && len(before.revoked) > 0 {
		err = errors.New("ca.crl: it is empty, which would make revoked certificates valid again: copy it again, or remove it if none is revoked")
	}
	if err != nil {
		return nil, err
	}
	return set, nil
}

// readFiles sets k.latest, with an error instead of the file that has caused it.
func (k *Keys) readFiles() error {
	k.latest = [fileCount][]byte{}
	for n, name := range k.paths {
		if name == "" {
			continue
		}
		b, err := readFile(name)
		if err != nil && (n < revokedFile || k.files != nil || !keyfile.Absent(name, err)) {
			k.latest[n] = []byte(err.Error())
			return err
		}
		k.latest[n] = b
	}
	return nil
}

func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, fileMax+1))
	if err == nil && len(b) > fileMax {
		err = fmt.Errorf("%s has more than %d bytes", name, fileMax)
	}
	return b, err
}

func sameFiles(a, b *[fileCount][]byte) bool {
	for n := range a {
		if !bytes.Equal(a[n], b[n]) {
			return false
		}
	}
	return true
}

// parse returns the set that was read last.
func (k *Keys) parse() (s *keySet, err error) {
	switch {
	case k.shared != nil:
		return k.shared.parse(k.latest)
	case k.files != nil:
		s, err = parseFiles(k.latest, &k.paths)
	default:
		s, err = parseDirectory(k.latest)
	}
	if err == nil {
		s.dates = k.datesOf(s)
	}
	return s, err
}

// parseDirectory returns the set that the files of a directory hold.
func parseDirectory(files [fileCount][]byte) (*keySet, error) {
	pair, chain, err := parsePair(files[certFile], files[keyFile], fileNames[certFile], fileNames[keyFile])
	if err != nil {
		return nil, err
	}
	s := &keySet{files: files, cert: pair}
	if s.self, err = IdentityOf(s.cert.Leaf); err != nil {
		return nil, fmt.Errorf("tls.crt: %w", err)
	}
	if s.authorities, err = keyfile.Certificates(files[authoritiesFile]); err != nil {
		return nil, fmt.Errorf("ca.crt: %w", err)
	}
	s.roots = x509.NewCertPool()
	for _, a := range s.authorities {
		s.roots.AddCert(a)
	}
	if err = s.parseRevoked(); err != nil {
		return nil, fmt.Errorf("ca.crl: %w", err)
	}
	if s.tokens, err = parseTokens(files[tokensFile], s.self.Cluster); err != nil {
		return nil, fmt.Errorf("tokens: %w", err)
	}
	// An expired certificate is refused by others, who say so, and a newer one may come.
	at := time.Now()
	if leaf := s.cert.Leaf; at.After(leaf.NotAfter) {
		at = leaf.NotAfter
	} else if at.Before(leaf.NotBefore) {
		at = leaf.NotBefore
	}
	if _, s.until, err = s.verify(chain, x509.ExtKeyUsageAny, at); err != nil {
		return nil, fmt.Errorf("tls.crt: %w", err)
	}
	return s, nil
}

// parsePair reads the files of a certificate and its key, and also returns the chain of certificates.
// Each file may repeat what the other has, as when both are copies of a combined file.
func parsePair(certText, keyText []byte, certName, keyName string) (pair tls.Certificate, chain []*x509.Certificate, err error) {
	inCert, err := keyfile.Blocks(certText, keyfile.Certificate, keyfile.Key)
	if err != nil {
		return pair, nil, fmt.Errorf("%s: %w", certName, err)
	}
	inKey, err := keyfile.Blocks(keyText, keyfile.Key, keyfile.Certificate)
	if err != nil {
		return pair, nil, fmt.Errorf("%s: %w", keyName, err)
	}
	certs, key := keyfile.Encode(inCert, keyfile.Certificate), keyfile.Encode(inKey, keyfile.Key)
	if !bytes.Contains(key, keyfile.Encode(inCert, keyfile.Key)) || !bytes.Contains(certs, keyfile.Encode(inKey, keyfile.Certificate)) {
		return pair, nil, fmt.Errorf("%[1]s has a key that %[2]s lacks, or %[2]s a certificate that %[1]s lacks: put each into its own file", certName, keyName)
	}
	if pair, err = tls.X509KeyPair(certs, key); err != nil {
		return pair, nil, fmt.Errorf("%s and %s: %w", certName, keyName, err)
	}
	if chain, err = keyfile.Certificates(certs); err != nil {
		return pair, nil, fmt.Errorf("%s: %w", certName, err)
	}
	for n, c := range chain {
		if owner, err := IdentityOf(c); err == nil && !c.IsCA && !c.Equal(chain[0]) {
			return pair, nil, fmt.Errorf("%s: certificate %d is another one, for %s, and only the first would be used: keep one", certName, n+1, owner)
		}
	}
	return pair, chain, nil
}

// ParseCertificates returns the certificates of a PEM file, which must have at least one. It may
// also have blocks of other kinds. A damaged certificate is an error.
func ParseCertificates(b []byte) (all []*x509.Certificate, err error) {
	blocks, err := keyfile.Pick(b, keyfile.Certificate)
	if err != nil {
		return nil, err
	}
	return keyfile.Certificates(keyfile.Encode(blocks, keyfile.Certificate))
}

// emptyList reports whether ca.crl is an empty file. A failed copy leaves one, but so did veche certs of
// release a1b0932 after a change of the authority, and its servers must still start.
func (s *keySet) emptyList() bool {
	return s.files[revokedFile] != nil && len(s.files[revokedFile]) == 0
}

// parseRevoked reads the lists of revoked certificates, each of which must be signed by one of
// the authorities.
func (s *keySet) parseRevoked() error {
	s.revoked = map[serial]bool{}
	lists, err := keyfile.Lists(s.files[revokedFile])
	if err != nil {
		return err
	}
	for _, l := range lists {
		k := slices.IndexFunc(s.authorities, func(a *x509.Certificate) bool { return l.CheckSignatureFrom(a) == nil })
		if k < 0 {
			return errors.New("a list is signed by no authority in ca.crt: remove the list, or add the authority")
		}
		for _, r := range l.RevokedCertificateEntries {
			s.revoked[serial{string(s.authorities[k].RawSubject), r.SerialNumber.String()}] = true
			s.revoked[serial{string(l.RawIssuer), r.SerialNumber.String()}] = true // authorities may share a key
		}
	}
	return nil
}

// warn logs once a day what will soon go wrong with a set.
func (k *Keys) warn(s *keySet) {
	now := time.Now()
	for _, v := range s.dates.at(now) {
		if text := v.Warning(now); text != "" && k.due(text, "", warnEvery) {
			k.log.Warn(text, "file", v.File, "expires", v.Expiry)
		}
	}
	if s.emptyList() && k.due("empty", "", warnEvery) {
		k.log.Warn("the revocation list is empty, so no certificate is revoked; copy it again, or remove it", "file", k.paths[revokedFile])
	}
	file := k.paths[keyFile]
	if f, err := os.Stat(file); err == nil && runtime.GOOS != "windows" && f.Mode().Perm()&0o007 != 0 && k.due("readable", "", warnEvery) {
		k.log.Warn("every user of this machine can read the key; use chmod o= on it", "file", file)
	}
}

// say logs an error, with the address that has caused it or "". Strangers cannot choose details.
func (k *Keys) say(what string, err error, from string, details ...any) {
	line, host := fmt.Sprint(what, err, details), ""
	if from != "" {
		line = fmt.Sprint(what, reasonOf(err), details)
		host, _, _ = net.SplitHostPort(from)
		details = append(details, "from", from)
	}
	if k.due(line, host, sayEvery) {
		k.log.Warn(what, append(details, "err", err)...)
	}
}

// due reports whether a line may be logged. It is not due again before the end of a pause, for
// the same host. If there are too many hosts, they count as one.
func (k *Keys) due(line, host string, pause time.Duration) bool {
	now := time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.quiet) >= quietMax {
		maps.DeleteFunc(k.quiet, func(_ string, until time.Time) bool { return !now.Before(until) })
	}
	if len(k.quiet) >= quietMax {
		host = ""
	}
	if now.Before(k.quiet[line+host]) {
		return false
	}
	k.quiet[line+host] = now.Add(pause)
	return true
}
