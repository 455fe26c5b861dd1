package config

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"veche/internal/daemon/cli"
	"veche/internal/sys/endpoint"
)

// network has the settings of addresses and TLS beyond the main addresses.
type network struct {
	ListenMore string // further addresses for clients
	Origins    string

	ClientTLS, PeerTLS   Side
	tlsMax, cipherSuites string
	SelfSignedYears      uint
}

// networkFlags declares the settings of addresses and TLS, with their defaults.
func (c *Config) networkFlags(fs *pflag.FlagSet) {
	client, peer, http := "127.0.0.1:2379", "127.0.0.1:2380", "127.0.0.1:2381"
	if c.etcdDefaults {
		client, peer, http = "http://localhost:2379", "http://localhost:2380", ""
	}
	fs.StringVar(&c.ListenClient, "listen-client", client, "address for clients, gRPC and HTTP: host:port, or a list of http, https, unix and unixs URLs")
	fs.StringVar(&c.ListenPeer, "listen-peer", peer, "address for the other servers, in the same form")
	fs.StringVar(&c.ListenHTTP, "listen-http", http, "address for dashboard, metrics and /leader; if clients have TLS, an http:// one has only metrics and probes")
	fs.StringVar(&c.ListenMore, "listen-client-http-urls", "", "further addresses for clients")
	fs.StringVar(&c.AdvertiseClient, "advertise-client", "", "address that clients are given (default: --listen-client)")
	fs.StringVar(&c.AdvertisePeer, "advertise-peer", "", "address that the other servers use, of at most 259 bytes (default: the one in --initial-cluster, or the one that the cluster knows)")
	fs.BoolVar(&c.Insecure, "insecure-i-understand", false, "listen beyond this machine without TLS: everybody who can reach a port can read and write everything")
	fs.StringVar(&c.HTTPHosts, "http-hosts", "", "host names under which HTTP is served besides addresses, advertised names and those in the certificate, comma-separated; *.example.com is every name below example.com, and * every name")
	fs.StringVar(&c.Origins, "cors", "", "web sites whose pages may use this server, comma-separated, like https://ui.example.com; * is every site")
	c.certificateFlags(fs)
}

// takeAddress fills in the addresses that were not set: with keys, a server listens on all of
// its machine's, and the others find it at the first one in its certificate.
func (c *Config) takeAddress(hosts []string) {
	if len(hosts) == 0 || cli.Loopback(hosts[0]) || strings.HasPrefix(hosts[0], "*") {
		return
	}
	if !c.Given["listen-client"] {
		c.ListenClient = ":2379"
		c.AdvertiseClient = cmp.Or(c.AdvertiseClient, net.JoinHostPort(hosts[0], "2379"))
	}
	if !c.Given["listen-peer"] {
		c.ListenPeer = ":2380"
		if c.InitialCluster == "" {
			c.AdvertisePeer = cmp.Or(c.AdvertisePeer, net.JoinHostPort(hosts[0], "2380"))
		}
	}
	if !c.Given["listen-http"] && c.ListenHTTP != "" {
		c.ListenHTTP = ":2381"
	}
}

// OwnKeys reports whether this server has Veche's own certificates. An address without a scheme
// then has TLS, and otherwise none, once checkURLs has run.
func (c *Config) OwnKeys() bool { return c.TLS != "" || c.Secret.IsSet() }

// checkURLs brings all addresses into the form of endpoint.Record. An address that cannot be read
// is left for the check of its setting.
func (c *Config) checkURLs() error {
	if c.OwnKeys() {
		for _, address := range []*string{&c.ListenClient, &c.AdvertiseClient, &c.ListenPeer, &c.AdvertisePeer} {
			c.keepTLS(address)
		}
	}
	var errs []error
	for _, a := range []struct {
		address *string
		side    *Side
		proxied bool // its TLS may end before this server
	}{
		{&c.ListenClient, &c.ClientTLS, false}, {&c.ListenMore, &c.ClientTLS, false}, {&c.ListenHTTP, &c.ClientTLS, false},
		{&c.AdvertiseClient, &c.ClientTLS, c.laxAddresses}, {&c.ListenPeer, &c.PeerTLS, false}, {&c.AdvertisePeer, &c.PeerTLS, false},
	} {
		urls, err := endpoint.Parse(*a.address)
		if err != nil {
			continue
		}
		if slices.ContainsFunc(urls, endpoint.URL.IsTLS) && !c.OwnKeys() && !a.side.HasKeys() && !a.proxied {
			errs = append(errs, c.noKeys(*a.address, a.side))
		}
		*a.address = endpoint.Record(c.withSchemes(urls, a.side), c.OwnKeys())
	}
	for _, list := range []*string{&c.InitialCluster, &c.Join} {
		if strings.Contains(strings.ToLower(*list), "https://") && !c.OwnKeys() && !c.PeerTLS.HasKeys() && !c.ClientTLS.HasKeys() && !c.laxAddresses {
			errs = append(errs, c.noKeys(*list, &c.PeerTLS))
		}
	}
	c.InitialCluster, c.Join = c.listWithSchemes(c.InitialCluster, &c.PeerTLS), c.listWithSchemes(c.Join, &c.ClientTLS)
	return errors.Join(errs...)
}

// keepTLS turns an address that is a single http URL into an https one. Earlier releases spoke TLS
// there with --tls, and their command lines must not open a plain port.
func (c *Config) keepTLS(address *string) {
	if urls, _ := endpoint.Parse(*address); len(urls) == 1 && urls[0].Scheme == endpoint.HTTP {
		c.warn("with --tls this address speaks TLS; write it with https://", "address", *address)
		*address = urls[0].Addr
	}
}

func (c *Config) noKeys(address string, s *Side) error {
	if c.Embedded {
		return cli.Usagef("%s asks for TLS, and this server has no keys: name their directory with --tls; veche certs makes one", address)
	}
	return cli.Usagef("%s asks for TLS, and this server has no keys: name their directory with --tls (veche certs makes one), or their files with --%[2]scert-file and --%[2]skey-file", address, s.Prefix)
}

// withSchemes gives https to the urls without a scheme, if their side has etcd's certificates.
func (c *Config) withSchemes(urls []endpoint.URL, s *Side) []endpoint.URL {
	for k := range urls {
		urls[k] = urls[k].WithScheme(c.OwnKeys() || s.HasKeys())
	}
	return urls
}

// listWithSchemes does the same for a list of addresses, which may have names.
func (c *Config) listWithSchemes(list string, s *Side) string {
	if !s.HasKeys() {
		return list
	}
	parts := strings.Split(list, ",")
	for k, part := range parts {
		at := strings.Index(part, "=") + 1
		if urls, err := endpoint.Parse(part[at:]); err == nil {
			parts[k] = part[:at] + endpoint.Format(c.withSchemes(urls, s))
		}
	}
	return strings.Join(parts, ",")
}

// A Port is one URL of a listen setting, with its scheme.
type Port struct {
	Flag string
	endpoint.URL
	Text string // as errors name it
}

// Ports returns where this server listens.
func (c *Config) Ports() (all []Port, err error) {
	for _, a := range []struct{ flag, address string }{
		{"listen-client", c.ListenClient}, {"listen-client-http-urls", c.ListenMore}, {"listen-peer", c.ListenPeer}, {"listen-http", c.ListenHTTP},
		{listenZooKeeper, c.ZooKeeper.listen}, {listenZooKeeperTLS, c.ZooKeeper.listenTLS},
	} {
		if c.closed(a.flag) || a.address == "" && (a.flag == "listen-http" || a.flag == "listen-client-http-urls" || strings.HasPrefix(a.flag, listenZooKeeper)) {
			continue
		}
		urls, e := endpoint.Parse(a.address)
		if e != nil {
			err = errors.Join(err, cli.Usagef("--%s is %q: %v", a.flag, a.address, e))
		}
		for _, u := range urls {
			all = append(all, Port{a.flag, u.WithScheme(c.OwnKeys() && a.flag != listenZooKeeper || a.flag == listenZooKeeperTLS), "--" + a.flag + " " + u.String()})
		}
	}
	return all, err
}

func (c *Config) checkListen() error {
	ports, err := c.Ports()
	errs := []error{err, c.checkOrigins(), c.checkUse(ports)}
	for k, p := range ports {
		errs = append(errs, c.checkReach(p))
		for _, q := range ports[:k] {
			if Collide(p.URL, q.URL) {
				errs = append(errs, cli.Usagef("%s and %s are the same port; each needs its own", q.Text, p.Text))
			}
		}
	}
	return errors.Join(errs...)
}

// checkReach refuses a port at which other machines get in without a certificate, unless that was
// asked for. With etcd's defaults it is only a warning.
func (c *Config) checkReach(p Port) error {
	var problem, advice string
	switch {
	case p.Flag == listenZooKeeper, p.Flag == listenZooKeeperTLS:
		return c.checkZooKeeperReach(p)
	case p.Flag == "listen-peer" && c.OwnKeys() && !p.IsTLS():
		return cli.Usagef("%s has no TLS, and with --tls members must show their certificates: use https:// or unixs://", p.Text)
	case IsLocal(p.String()), c.OwnKeys() && p.IsTLS(), c.Insecure:
		return nil
	case p.Flag == "listen-http" && !p.IsTLS() && (c.OwnKeys() || c.ClientTLS.HasKeys() || c.ProbesOnly()):
		return nil // it has only metrics and probes
	case c.OwnKeys():
		return cli.Usagef("%s can be reached from beyond this machine, and tokens would travel there in clear text: use https://, or listen on 127.0.0.1", p.Text)
	case !p.IsTLS():
		problem, advice = "has no TLS", "give it keys with --tls (veche certs makes them)"
	case p.Flag == "listen-peer" && !c.PeerTLS.Files.Verifies():
		problem, advice = "asks for no certificate", "name the members' authority with --peer-trusted-ca-file"
	default:
		return nil
	}
	if c.openPorts {
		c.warn(p.Text + " can be reached from beyond this machine and " + problem)
		return nil
	}
	return cli.Usagef("%s can be reached from beyond this machine and %s: %s, listen on 127.0.0.1, or pass --insecure-i-understand if the network is yours alone", p.Text, problem, advice)
}

// ProbesOnly reports whether a plain --listen-http has no dashboard even if clients have no TLS. etcd's
// port for metrics shows no keys, so it is often open to machines that cannot reach the one for clients.
func (c *Config) ProbesOnly() bool { return c.openPorts && !c.Insecure && !IsLocal(c.ListenHTTP) }

// Collide reports whether listening at both URLs is impossible.
func Collide(a, b endpoint.URL) bool {
	if a.IsSocket() || b.IsSocket() {
		return a.IsSocket() == b.IsSocket() && a.Addr == b.Addr
	}
	hostA, portA := a.HostPort()
	hostB, portB := b.HostPort()
	local := func(host string) string { return strings.Replace(host, "localhost", "127.0.0.1", 1) }
	return portA == portB && portA != 0 && (local(hostA) == local(hostB) || cli.EveryAddress(hostA) || cli.EveryAddress(hostB))
}

func (c *Config) checkOrigins() error {
	for _, origin := range SplitNames(c.Origins) {
		if u, err := url.Parse(origin); origin != "*" && (err != nil || u.Host == "" || u.Path != "") {
			return cli.Usagef("--cors has %q; it must have web sites like https://ui.example.com, or *", origin)
		}
	}
	return nil
}

func (c *Config) checkAdvertise() error {
	if c.closed("listen-client") {
		return nil
	}
	given := c.AdvertiseClient != ""
	c.AdvertiseClient = cmp.Or(c.AdvertiseClient, c.ListenClient)
	urls, err := endpoint.Parse(c.AdvertiseClient)
	switch {
	case err != nil && !given:
		return nil // checkListen reports it
	case err != nil:
		return cli.Usagef("--advertise-client is %q: %v", c.AdvertiseClient, err)
	case slices.ContainsFunc(urls, everyAddress) && !c.laxAddresses:
		return cli.Usagef("clients cannot dial %s; say with --advertise-client which address of this machine they should use", c.AdvertiseClient)
	case c.ClientTLS.HasKeys() && urls[0].Scheme == "":
		c.AdvertiseClient = urls[0].WithScheme(false).String() // or commands with certificates would speak TLS to it
	}
	return nil
}

// IsLocal reports whether only this machine can reach an address.
func IsLocal(address string) bool {
	urls, _ := endpoint.Parse(address) // checked
	return !slices.ContainsFunc(urls, func(u endpoint.URL) bool {
		host, _ := u.HostPort()
		return !u.IsSocket() && !cli.Loopback(host)
	})
}

func everyAddress(u endpoint.URL) bool {
	host, _ := u.HostPort()
	return !u.IsSocket() && cli.EveryAddress(host)
}

// SplitNames returns the elements of a list of hosts or web sites.
func SplitNames(list string) []string {
	names := strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
	for k := range names {
		names[k] = strings.TrimSuffix(names[k], "/")
	}
	return names
}
