package config

import (
	"cmp"
	"crypto/tls"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/sys/secure"
)

// A Side has etcd's settings of TLS for clients, or those for peers.
type Side struct {
	Prefix  string // of its flags
	Files   secure.Files
	AutoTLS bool
	// Lists with commas, which check puts into files.
	allowedNames, allowedHosts string
}

// HasKeys reports whether etcd's settings give the side a certificate.
func (s *Side) HasKeys() bool { return s.Files.Cert != "" || s.Files.Key != "" || s.AutoTLS }

// certificateFlags declares the settings of TLS.
func (c *Config) certificateFlags(fs *pflag.FlagSet) {
	least := "TLS1.3"
	if c.etcdDefaults {
		least = "TLS1.2"
	}
	fs.StringVar(&c.TLS, "tls", "", "directory with tls.crt, tls.key and ca.crt: ports speak TLS, and clients need a certificate or a token; see veche certs")
	fs.StringVar(&c.TLSMin, "tls-min-version", least, "TLS1.3, or TLS1.2 for old clients")
	fs.StringVar(&c.tlsMax, "tls-max-version", "", "TLS1.2 or TLS1.3 (default: the newest)")
	fs.StringVar(&c.cipherSuites, "cipher-suites", "", "cipher suites of TLS 1.2, comma-separated, as Go names them")
	fs.UintVar(&c.SelfSignedYears, "self-signed-cert-validity", 1, "years for which a certificate of --auto-tls or --peer-auto-tls is valid")
	c.ClientTLS = Side{Files: secure.Files{Use: secure.ForClients}}
	c.PeerTLS = Side{Prefix: "peer-", Files: secure.Files{Use: secure.ForPeers}}
	for i, s := range [...]*Side{&c.ClientTLS, &c.PeerTLS} {
		f, who := &s.Files, [...]string{"clients", "peers"}[i]
		fs.StringVar(&f.Cert, s.Prefix+"cert-file", "", "instead of --tls: certificate that is shown to "+who+", with its intermediates")
		fs.StringVar(&f.Key, s.Prefix+"key-file", "", "key of --"+s.Prefix+"cert-file")
		fs.StringVar(&f.ClientCert, s.Prefix+"client-cert-file", "", "certificate that is shown instead when this server dials a port for "+who)
		fs.StringVar(&f.ClientKey, s.Prefix+"client-key-file", "", "key of --"+s.Prefix+"client-cert-file")
		fs.StringVar(&f.Authorities, s.Prefix+"trusted-ca-file", "", "authorities from which "+who+" must have a certificate")
		fs.StringVar(&f.Revoked, s.Flag("crl-file"), "", "revocation lists for certificates of "+who+", in PEM or DER")
		fs.StringVar(&s.allowedHosts, s.Flag("cert-allowed-hostname"), "", "hosts, comma-separated, of which a certificate of "+who+" must cover one")
		fs.BoolVar(&s.AutoTLS, s.Prefix+"auto-tls", false, "show "+who+" a self-signed certificate, which encrypts but proves nothing")
	}
	fs.BoolVar(&c.ClientTLS.Files.ClientAuth, "client-cert-auth", false, "require a certificate of clients, and take its common name as the user")
	fs.BoolVar(&c.PeerTLS.Files.ClientAuth, "peer-client-cert-auth", false, "require a certificate of peers")
	fs.StringVar(&c.PeerTLS.allowedNames, "peer-cert-allowed-cn", "", "common names, comma-separated, of which a certificate of peers must have one")
	fs.BoolVar(&c.PeerTLS.Files.AnySource, "peer-skip-client-san-verification", false, "let peers connect from addresses that their certificates do not cover")
}

// Flag returns the name of a flag that begins with client- or peer-.
func (s *Side) Flag(name string) string { return cmp.Or(s.Prefix, "client-") + name }

// checkTLS checks the settings of TLS and the files that they name, and then the URLs.
func (c *Config) checkTLS() error {
	errs := []error{c.checkVersions()}
	if c.TLS != "" {
		errs = append(errs, c.checkOwnKeys())
	} else {
		errs = append(errs, c.checkSide(&c.ClientTLS), c.checkSide(&c.PeerTLS))
	}
	return errors.Join(append(errs, c.checkURLs())...)
}

// checkOwnKeys opens the keys of --tls. Their certificate names the server, unless --name does.
func (c *Config) checkOwnKeys() error {
	if c.Insecure {
		return cli.Usagef("--tls and --insecure-i-understand exclude each other; leave out the second one")
	}
	for _, s := range []*Side{&c.ClientTLS, &c.PeerTLS} {
		if s.HasKeys() || s.Files.ClientCert != "" || s.restriction() != "" {
			return cli.Usagef("--tls has certificates and roles for all ports, and excludes etcd's settings of certificates, such as --%s; use one kind", cmp.Or(s.restriction(), s.Prefix+"cert-file"))
		}
	}
	keys, err := secure.Open(c.TLS, nil) // the server opens them with a log
	if err != nil {
		return cli.Usagef("--tls: %v", err)
	}
	self := keys.Self()
	if self.Role != secure.Member {
		return cli.Usagef("--tls %s has the certificate of %s, and not of a server; name the directory of this server's keys (VECHE_TLS sets this too)", c.TLS, self)
	}
	if c.Name == "" {
		c.Name = self.Name
	}
	if self.Name != c.Name {
		return cli.Usagef("--tls %s has the certificate of %s, and this server is %s; name the right directory, or make one: veche certs %s", c.TLS, self, c.Name, c.Name)
	}
	if c.Ephemeral == nil { // such candidates may share a certificate
		c.takeAddress(keys.Hosts())
	}
	return nil
}

// restriction returns a flag that was set to restrict access, or "".
func (s *Side) restriction() string {
	switch {
	case s.Files.ClientAuth:
		return s.Prefix + "client-cert-auth"
	case s.Files.Authorities != "":
		return s.Prefix + "trusted-ca-file"
	case s.Files.Revoked != "":
		return s.Flag("crl-file")
	case s.allowedNames != "":
		return s.Flag("cert-allowed-cn")
	case s.allowedHosts != "":
		return s.Flag("cert-allowed-hostname")
	}
	return ""
}

// checkSide refuses settings that would not restrict access as they say, and files that cannot be used.
func (c *Config) checkSide(s *Side) error {
	f := &s.Files
	f.AllowedNames, f.AllowedHosts = cli.SplitList(s.allowedNames), cli.SplitList(s.allowedHosts)
	if s.AutoTLS && f.Cert != "" {
		s.AutoTLS = false
		c.warn("--" + s.Prefix + "auto-tls has no effect, since --" + s.Prefix + "cert-file names a certificate")
	}
	switch {
	case (f.Cert == "") != (f.Key == ""):
		return cli.Usagef("--%[1]scert-file and --%[1]skey-file need each other", s.Prefix)
	case (f.ClientCert == "") != (f.ClientKey == ""):
		return cli.Usagef("--%[1]sclient-cert-file and --%[1]sclient-key-file need each other", s.Prefix)
	case !s.HasKeys() && s.restriction() != "":
		return cli.Usagef("--%s has no effect without TLS: name this server's certificate with --%[2]scert-file and --%[2]skey-file", s.restriction(), s.Prefix)
	case !s.HasKeys():
		return nil
	case !f.Verifies() && s.restriction() != "":
		return cli.Usagef("--%s has no effect unless certificates are required: name their authority with --%strusted-ca-file", s.restriction(), s.Prefix)
	case s.AutoTLS && f.Use == secure.ForPeers && f.Verifies():
		return cli.Usagef("--peer-auto-tls makes certificates that no authority has signed, so --%s would keep out all members: leave out one of them", s.restriction())
	case s.AutoTLS && (c.SelfSignedYears < 1 || c.SelfSignedYears > selfSignedYearsMax):
		return cli.Usagef("--self-signed-cert-validity is %d; it must be 1 to %d years", c.SelfSignedYears, selfSignedYearsMax)
	case f.ClientAuth && f.Authorities == "":
		c.warn("--" + s.Prefix + "client-cert-auth without --" + s.Prefix + "trusted-ca-file admits certificates from all authorities of this system")
	}
	if _, err := secure.OpenFiles(*f, nil); err != nil { // the server opens them with a log
		return s.FileError(err)
	}
	return nil
}

// FileError returns the error for files of the side that cannot be opened.
func (s *Side) FileError(err error) error {
	return cli.Usagef("the certificates for %ss cannot be used: %v", strings.TrimSuffix(s.Flag(""), "-"), err)
}

// checkUse refuses settings that demand certificates if no port of their side has TLS, and warns of
// other certificates without such a port.
func (c *Config) checkUse(ports []Port) error {
	secured := func(flags ...string) bool {
		return slices.ContainsFunc(ports, func(p Port) bool { return p.IsTLS() && slices.Contains(flags, p.Flag) })
	}
	const refusal = "--%s has no effect, since --%s has no https:// address: change its scheme"
	var peers, clients error
	switch {
	case !c.PeerTLS.HasKeys() || secured("listen-peer"):
	case c.PeerTLS.Files.ClientAuth && !IsLocal(c.ListenPeer): // its other settings also count when it dials
		peers = cli.Usagef(refusal, c.PeerTLS.restriction(), "listen-peer")
	default:
		c.warn("--listen-peer has no https:// address, so peers connect without TLS and without certificates")
	}
	switch {
	case !c.ClientTLS.HasKeys() || secured("listen-client", "listen-client-http-urls"):
	case c.ClientTLS.Files.ClientAuth, c.ClientTLS.restriction() != "" && !IsLocal(c.ListenClient):
		clients = cli.Usagef(refusal, c.ClientTLS.restriction(), "listen-client")
	default:
		c.warn("--listen-client has no https:// address, so clients connect without TLS and without certificates")
	}
	return errors.Join(peers, clients)
}

// checkVersions reads the versions of TLS and the cipher suites, for both sides.
func (c *Config) checkVersions() error {
	versions := map[string]uint16{"": 0, "TLS1.2": tls.VersionTLS12, "TLS1.3": tls.VersionTLS13}
	least, knownLeast := versions[strings.ToUpper(c.TLSMin)]
	most, knownMost := versions[strings.ToUpper(c.tlsMax)]
	suites, err := parseSuites(c.cipherSuites)
	if !c.Given["tls-min-version"] && (most == tls.VersionTLS12 || suites != nil) || least == 0 && c.etcdDefaults {
		least = tls.VersionTLS12
	}
	least = cmp.Or(least, tls.VersionTLS13)
	switch {
	case !knownLeast:
		return cli.Usagef("--tls-min-version is %q; it must be TLS1.2 or TLS1.3", c.TLSMin)
	case !knownMost:
		return cli.Usagef("--tls-max-version is %q; it must be TLS1.2 or TLS1.3", c.tlsMax)
	case err != nil:
		return err
	case most != 0 && most < least:
		return cli.Usagef("--tls-max-version %s is below --tls-min-version %s", c.tlsMax, c.TLSMin)
	case most == tls.VersionTLS12 && c.OwnKeys():
		return cli.Usagef("--tls-max-version is %s, and the members and commands of --tls speak only TLS1.3; leave it out", c.tlsMax)
	case least == tls.VersionTLS13 && suites != nil:
		return cli.Usagef("--cipher-suites chooses among those of TLS 1.2, which --tls-min-version excludes; leave out one of them")
	}
	for _, f := range []*secure.Files{&c.ClientTLS.Files, &c.PeerTLS.Files} {
		f.MinVersion, f.MaxVersion, f.CipherSuites = least, most, suites
	}
	return nil
}

// parseSuites returns the cipher suites in a list of names, or nil if it is empty.
func parseSuites(list string) (ids []uint16, err error) {
	known := slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites())
	for _, name := range cli.SplitList(list) {
		if name = strings.ToUpper(name); strings.HasSuffix(name, "_CHACHA20_POLY1305") {
			name += "_SHA256" // Go's older names
		}
		k := slices.IndexFunc(known, func(s *tls.CipherSuite) bool { return s.Name == name })
		if k < 0 {
			return nil, cli.Usagef("--cipher-suites has %q, which is unknown; a name is like TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", name)
		}
		ids = append(ids, known[k].ID)
	}
	return ids, nil
}
