package config

import (
	"errors"
	"io"
	"net"
	"os"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/server"
	"veche/internal/protocols/jaas"
	"veche/internal/protocols/zkapi"
	"veche/internal/protocols/zkauth"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

const listenZooKeeper, listenZooKeeperTLS = "listen-zookeeper", "listen-zookeeper-tls"

// zooKeeperSettings are those of the port for ZooKeeper's clients.
type zooKeeperSettings struct {
	listen      string
	commands    string
	timeout     cli.TimeRange
	superDigest string
	algorithm   string
	reapEvery   time.Duration
	maxBuffer   cli.ByteSize
	clientConns int

	listenTLS, jaas          string
	superUsers, superSubject string
	requireAuth              bool
	users                    *jaas.File // nil without the file
}

func (z *zooKeeperSettings) flags(fs *pflag.FlagSet) {
	z.timeout = cli.TimeRange{Min: zkapi.DefaultTimeoutMin, Max: zkapi.DefaultTimeoutMax}
	fs.StringVar(&z.listen, listenZooKeeper, "", "addresses for ZooKeeper's clients, as host:port, comma-separated; they have no TLS")
	fs.StringVar(&z.listenTLS, listenZooKeeperTLS, "", "more such addresses, with TLS and the keys of the client port")
	fs.Var(&z.timeout, "zookeeper-session-timeout", "range of the session timeouts that are granted; at least 500ms")
	z.maxBuffer = zkwire.FrameMax
	fs.Var(&z.maxBuffer, "zookeeper-max-buffer", "largest request of a ZooKeeper client, as jute.maxbuffer; at most 31MiB")
	fs.IntVar(&z.clientConns, "zookeeper-max-client-connections", 0, "most connections of one address to this member, as maxClientCnxns; 0 sets no limit")
	fs.StringVar(&z.commands, "zookeeper-commands", "", "further four-letter commands that anybody may send, like cons,dump,wchs; * allows all")
	fs.StringVar(&z.superDigest, "zookeeper-super-digest", "", "digest identity that passes every ACL, as NAME:HASH")
	fs.StringVar(&z.algorithm, "zookeeper-digest-algorithm", "SHA-1", "hash of digest identities, like SHA-256 or SHA3-256; it must be the one that the ACLs were made with")
	fs.StringVar(&z.superUsers, "zookeeper-super-sasl", "", "users of --zookeeper-jaas that pass every ACL, comma-separated")
	fs.StringVar(&z.superSubject, "zookeeper-super-x509", "", "subject of the certificate that passes every ACL, like CN=admin,O=prod")
	fs.StringVar(&z.jaas, "zookeeper-jaas", "", "JAAS file whose section Server has the users for SASL DIGEST-MD5")
	fs.BoolVar(&z.requireAuth, "zookeeper-require-auth", false, "serve only clients with a certificate, a login by SASL, or the super digest")
	fs.DurationVar(&z.reapEvery, "zookeeper-container-delay", time.Minute,
		"for how long an emptied container node stays at least, "+
			"and a member that has just started removes no older node with a TTL")
}

func (z *zooKeeperSettings) check() error {
	switch hash, served := zkauth.Algorithm(z.algorithm); {
	case *z == zooKeeperSettings{}: // the configuration was not read from flags, and has no port
	case z.timeout.Min < zkapi.TimeoutFloor || z.timeout.Max > zkapi.TimeoutCeiling:
		return cli.Usagef("--zookeeper-session-timeout is %v; it must lie within %v-%v", &z.timeout, zkapi.TimeoutFloor, zkapi.TimeoutCeiling)
	case !served:
		return cli.Usagef("--zookeeper-digest-algorithm is %q; it must be one of %v", z.algorithm, zkauth.Algorithms)
	case z.superDigest != "" && zkauth.HashSize(z.superDigest) != hash.Size():
		if fitting := zkauth.AlgorithmsOf(zkauth.HashSize(z.superDigest)); fitting != "" {
			return cli.Usagef("--zookeeper-super-digest has a hash as long as one of %s, but --zookeeper-digest-algorithm is %v; set that flag to the algorithm of the digest and the ACLs", fitting, hash)
		}
		return cli.Usagef("--zookeeper-super-digest must be NAME:HASH, where HASH is the output of: printf NAME:PASSWORD | openssl %s -binary | openssl base64 -A",
			strings.NewReplacer("sha-", "sha", "/", "-").Replace(strings.ToLower(hash.String())))
	case z.maxBuffer < zkapi.FrameFloor:
		return cli.Usagef("--zookeeper-max-buffer must be at least 1KiB, like 4MiB")
	case z.clientConns < 0:
		return cli.Usagef("--zookeeper-max-client-connections must be a positive number, or 0 for no limit")
	case z.reapEvery <= 0:
		return cli.Usagef("--zookeeper-container-delay must be a positive time, like 1m")
	}
	return nil
}

// For returns the settings as a server takes them, with its listener, which may be nil, and the open addresses by flag.
func (z *zooKeeperSettings) For(l net.Listener, addresses map[string]string) server.ZooKeeper {
	all := server.ZooKeeper{
		Listener: l, Address: addresses[listenZooKeeper], TLSAddress: addresses[listenZooKeeperTLS],
		TimeoutMin: z.timeout.Min, TimeoutMax: z.timeout.Max, ReapEvery: z.reapEvery,
		RequestBytes: int(z.maxBuffer), ClientConns: z.clientConns,
		SuperDigest: z.superDigest, SuperUsers: cli.SplitList(z.superUsers), SuperSubject: z.superSubject, RequireAuth: z.requireAuth, DigestAlgorithm: z.algorithm,
	}
	all.Commands = cli.SplitList(z.commands)
	if z.users != nil {
		all.Users = z.users.Users
	}
	return all
}

// LargestRequest returns the size of a request for which the log keeps room on a small disk.
func (c *Config) LargestRequest() int64 {
	if c.ZooKeeper.maxBuffer <= zkwire.FrameMax { // the smallest share of a disk has room for that
		return int64(c.RequestBytes)
	}
	return int64(max(c.RequestBytes, c.ZooKeeper.maxBuffer))
}

// checkZooKeeperReach is checkReach for ZooKeeper's ports. Roles and etcd's users do not apply to them, so TLS alone does not restrict clients.
func (c *Config) checkZooKeeperReach(p Port) error {
	secured := p.Flag == listenZooKeeperTLS
	switch {
	case p.IsTLS() && !secured:
		return cli.Usagef("%s asks for TLS: name that address with --%s", p.Text, listenZooKeeperTLS)
	case !p.IsTLS() && secured:
		return cli.Usagef("%s asks for no TLS: write host:port or unixs://PATH, or name that address with --%s", p.Text, listenZooKeeper)
	case secured && !c.OwnKeys() && !c.ClientTLS.HasKeys():
		return c.noKeys(p.Text, &c.ClientTLS)
	case IsLocal(p.String()), c.Insecure, secured && (c.ZooKeeper.requireAuth || c.ClientTLS.Files.Verifies()):
		return nil
	case secured:
		return cli.Usagef("%s can be reached from beyond this machine and serves clients without a certificate: pass --zookeeper-require-auth, or listen on 127.0.0.1", p.Text)
	case c.OwnKeys(): // which excludes the opt-out
		return cli.Usagef("%s can be reached from beyond this machine and has no TLS: use --%s, or listen on 127.0.0.1", p.Text, listenZooKeeperTLS)
	}
	return cli.Usagef("%s can be reached from beyond this machine and has no TLS: use --%s, listen on 127.0.0.1, or pass --insecure-i-understand if the network is yours alone", p.Text, listenZooKeeperTLS)
}

// spacedSubject finds a space beside a keyword, as keytool and openssl print it. No identity has one there.
var spacedSubject = regexp.MustCompile(`(^|[^\\][,+])( +[\w.]+ *=|[\w.]+( +=|= ))`)

// GoodSubject reports whether a text can be the identity of a certificate.
func GoodSubject(text string) bool { return znode.IsSubject(text) && !spacedSubject.MatchString(text) }

// checkZooKeeperLogins reads the JAAS file, and checks that the login settings are consistent with it and with the keys.
func (c *Config) checkZooKeeperLogins() error {
	z := &c.ZooKeeper
	c.noteZooKeeperCommands()
	if err := c.readJAAS(); err != nil {
		return cli.Usagef("--zookeeper-jaas %s: %v", z.jaas, err)
	}
	for _, name := range cli.SplitList(z.superUsers) {
		if z.users == nil || z.users.Users[name] == "" {
			return cli.Usagef("--zookeeper-super-sasl has %q, who is no user of --zookeeper-jaas", name)
		}
	}
	if !GoodSubject(z.superSubject) {
		return cli.Usagef("--zookeeper-super-x509 is %q; it must be a subject like CN=admin,O=prod, as whoami shows it: with no space around a comma or =", z.superSubject)
	}
	certifies := z.listenTLS != "" && (c.OwnKeys() || c.ClientTLS.Files.Verifies())
	if z.superSubject != "" && z.listen+z.listenTLS != "" && !certifies {
		c.warn("--zookeeper-super-x509 names nobody on this server, which takes no certificates at --" + listenZooKeeperTLS)
	}
	if z.requireAuth && z.listen+z.listenTLS != "" && !certifies && z.users == nil && z.superDigest == "" {
		return cli.Usagef("--zookeeper-require-auth would refuse every client: name users with --zookeeper-jaas, or take certificates at --%s, with --tls or --trusted-ca-file", listenZooKeeperTLS)
	}
	return nil
}

// noteZooKeeperCommands only warns of unknown commands, since ZooKeeper starts with any list.
func (c *Config) noteZooKeeperCommands() {
	s := zkapi.Settings{Commands: cli.SplitList(c.ZooKeeper.commands)}
	for _, word := range s.Commands {
		if !zkapi.ServesCommand(word) {
			c.warn("--zookeeper-commands has a command that is not served", "command", word)
		}
	}
	if c.ZooKeeper.requireAuth && (s.Allows("cons") || s.Allows("dump") || s.Allows("wchc") || s.Allows("wchp")) {
		c.warn("--zookeeper-commands shows sessions to clients without a login, despite --zookeeper-require-auth")
	}
}

func (c *Config) readJAAS() error {
	z := &c.ZooKeeper
	if z.jaas == "" {
		return nil
	}
	f, err := os.Open(z.jaas)
	if err != nil {
		return errors.Unwrap(err) // without the path
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, jaas.FileBytesMax+1))
	if err != nil {
		return errors.Unwrap(err)
	}
	if z.users, err = jaas.Parse(text); err != nil {
		return err
	}
	for _, note := range z.users.Notes {
		c.warn("--zookeeper-jaas: "+note, "file", z.jaas)
	}
	if info, err := f.Stat(); err == nil && runtime.GOOS != "windows" && info.Mode().Perm()&0o007 != 0 {
		c.warn("every user of this machine can read the passwords of --zookeeper-jaas; use chmod o= on it", "file", z.jaas)
	}
	return nil
}
