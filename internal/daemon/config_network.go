package daemon

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"veche/internal/cli"
	"veche/internal/endpoint"
	"veche/raft"
)

// network has the settings of addresses and TLS that only this package reads.
type network struct {
	listenMore string // further addresses for clients
	origins    string

	clients, members     side
	tlsMax, cipherSuites string
	selfSignedYears      uint
}

// networkFlags declares the settings of addresses and TLS, with their defaults.
func (c *Config) networkFlags(fs *pflag.FlagSet) {
	client, peer, http := "127.0.0.1:2379", "127.0.0.1:2380", "127.0.0.1:2381"
	if c.AsEtcd {
		client, peer, http = "http://localhost:2379", "http://localhost:2380", ""
	}
	fs.StringVar(&c.ListenClient, "listen-client", client, "address for clients, gRPC and HTTP: host:port, or a list of http, https, unix and unixs URLs")
	fs.StringVar(&c.ListenPeer, "listen-peer", peer, "address for the other servers, in the same form")
	fs.StringVar(&c.ListenHTTP, "listen-http", http, "address for dashboard, metrics and /leader; if clients have TLS, an http:// one has only metrics and probes")
	fs.StringVar(&c.listenMore, "listen-client-http-urls", "", "further addresses for clients")
	fs.StringVar(&c.AdvertiseClient, "advertise-client", "", "address that clients are given (default: --listen-client)")
	fs.StringVar(&c.AdvertisePeer, "advertise-peer", "", "address that the other servers use (default: the one in --initial-cluster, or the one that the cluster knows)")
	fs.BoolVar(&c.Insecure, "insecure-i-understand", false, "listen beyond this machine without TLS: everybody who can reach a port can read and write everything")
	fs.StringVar(&c.HTTPHosts, "http-hosts", "", "host names under which HTTP is served besides addresses, advertised names and those in the certificate, comma-separated; *.example.com is every name below example.com, and * every name")
	fs.StringVar(&c.origins, "cors", "", "web sites whose pages may use this server, comma-separated, like https://ui.example.com; * is every site")
	c.certificateFlags(fs)
}

// takeAddress fills in the addresses that were not set: with keys, a server listens on all of
// its machine's, and the others find it at the first one in its certificate.
func (c *Config) takeAddress(hosts []string) {
	if len(hosts) == 0 || cli.Loopback(hosts[0]) || strings.HasPrefix(hosts[0], "*") {
		return
	}
	if !c.given["listen-client"] {
		c.ListenClient = ":2379"
		c.AdvertiseClient = cmp.Or(c.AdvertiseClient, net.JoinHostPort(hosts[0], "2379"))
	}
	if !c.given["listen-peer"] {
		c.ListenPeer = ":2380"
		if c.InitialCluster == "" {
			c.AdvertisePeer = cmp.Or(c.AdvertisePeer, net.JoinHostPort(hosts[0], "2380"))
		}
	}
	if !c.given["listen-http"] && c.ListenHTTP != "" {
		c.ListenHTTP = ":2381"
	}
}

// ownKeys reports whether this server has Veche's own certificates. An address without a scheme
// then has TLS, and otherwise none, once checkURLs has run.
func (c *Config) ownKeys() bool { return c.TLS != "" }

// checkURLs brings all addresses into the form of endpoint.Record. An address that cannot be read
// is left for the check of its setting.
func (c *Config) checkURLs() error {
	if c.ownKeys() {
		for _, address := range []*string{&c.ListenClient, &c.AdvertiseClient, &c.ListenPeer, &c.AdvertisePeer} {
			c.keepTLS(address)
		}
	}
	var errs []error
	for _, a := range []struct {
		address *string
		side    *side
		proxied bool // its TLS may end before this server
	}{
		{&c.ListenClient, &c.clients, false}, {&c.listenMore, &c.clients, false}, {&c.ListenHTTP, &c.clients, false},
		{&c.AdvertiseClient, &c.clients, c.AsEtcd}, {&c.ListenPeer, &c.members, false}, {&c.AdvertisePeer, &c.members, false},
	} {
		urls, err := endpoint.Parse(*a.address)
		if err != nil {
			continue
		}
		if slices.ContainsFunc(urls, endpoint.URL.IsTLS) && !c.ownKeys() && !a.side.hasKeys() && !a.proxied {
			errs = append(errs, c.noKeys(*a.address, a.side))
		}
		*a.address = endpoint.Record(c.withSchemes(urls, a.side), c.ownKeys())
	}
	for _, list := range []*string{&c.InitialCluster, &c.Join} {
		if strings.Contains(strings.ToLower(*list), "https://") && !c.ownKeys() && !c.members.hasKeys() && !c.clients.hasKeys() && !c.AsEtcd {
			errs = append(errs, c.noKeys(*list, &c.members))
		}
	}
	c.InitialCluster, c.Join = c.listWithSchemes(c.InitialCluster, &c.members), c.listWithSchemes(c.Join, &c.clients)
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

func (c *Config) noKeys(address string, s *side) error {
	if c.Embedded {
		return cli.Usagef("%s asks for TLS, and this server has no keys: name their directory with --tls; veche certs makes one", address)
	}
	return cli.Usagef("%s asks for TLS, and this server has no keys: name their directory with --tls (veche certs makes one), or their files with --%[2]scert-file and --%[2]skey-file", address, s.prefix)
}

// withSchemes gives https to the urls without a scheme, if their side has etcd's certificates.
func (c *Config) withSchemes(urls []endpoint.URL, s *side) []endpoint.URL {
	for k := range urls {
		urls[k] = urls[k].WithScheme(c.ownKeys() || s.hasKeys())
	}
	return urls
}

// listWithSchemes does the same for a list of addresses, which may have names.
func (c *Config) listWithSchemes(list string, s *side) string {
	if !s.hasKeys() {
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

// A port is one URL of a listen setting, with its scheme.
type port struct {
	flag string
	endpoint.URL
	text string // as errors name it
}

// ports returns where this server listens.
func (c *Config) ports() (all []port, err error) {
	for _, a := range []struct{ flag, address string }{
		{"listen-client", c.ListenClient}, {"listen-client-http-urls", c.listenMore}, {"listen-peer", c.ListenPeer}, {"listen-http", c.ListenHTTP},
	} {
		if c.closed(a.flag) || a.address == "" && (a.flag == "listen-http" || a.flag == "listen-client-http-urls") {
			continue
		}
		urls, e := endpoint.Parse(a.address)
		if e != nil {
			err = errors.Join(err, cli.Usagef("--%s is %q: %v", a.flag, a.address, e))
		}
		for _, u := range urls {
			all = append(all, port{a.flag, u.WithScheme(c.ownKeys()), "--" + a.flag + " " + u.String()})
		}
	}
	return all, err
}

func (c *Config) checkListen() error {
	ports, err := c.ports()
	errs := []error{err, c.checkOrigins(), c.checkUse(ports)}
	for k, p := range ports {
		errs = append(errs, c.checkReach(p))
		for _, q := range ports[:k] {
			if collide(p.URL, q.URL) {
				errs = append(errs, cli.Usagef("%s and %s are the same port; each needs its own", q.text, p.text))
			}
		}
	}
	return errors.Join(errs...)
}

// checkReach refuses a port at which other machines get in without a certificate, unless that was
// asked for. With etcd's defaults it is only a warning.
func (c *Config) checkReach(p port) error {
	var problem, advice string
	switch {
	case p.flag == "listen-peer" && c.ownKeys() && !p.IsTLS():
		return cli.Usagef("%s has no TLS, and with --tls members must show their certificates: use https:// or unixs://", p.text)
	case isLocal(p.String()), c.ownKeys() && p.IsTLS(), c.Insecure:
		return nil
	case p.flag == "listen-http" && !p.IsTLS() && (c.ownKeys() || c.clients.hasKeys() || c.probesOnly()):
		return nil // it has only metrics and probes
	case c.ownKeys():
		return cli.Usagef("%s can be reached from beyond this machine, and tokens would travel there in clear text: use https://, or listen on 127.0.0.1", p.text)
	case !p.IsTLS():
		problem, advice = "has no TLS", "give it keys with --tls (veche certs makes them)"
	case p.flag == "listen-peer" && !c.members.files.Verifies():
		problem, advice = "asks for no certificate", "name the members' authority with --peer-trusted-ca-file"
	default:
		return nil
	}
	if c.AsEtcd {
		c.warn(p.text + " can be reached from beyond this machine and " + problem)
		return nil
	}
	return cli.Usagef("%s can be reached from beyond this machine and %s: %s, listen on 127.0.0.1, or say --insecure-i-understand if the network is yours alone", p.text, problem, advice)
}

// probesOnly reports whether a plain --listen-http has no dashboard even if clients have no TLS. etcd's
// port for metrics shows no keys, so it is often open to machines that cannot reach the one for clients.
func (c *Config) probesOnly() bool { return c.AsEtcd && !c.Insecure && !isLocal(c.ListenHTTP) }

// collide reports whether listening at both URLs is impossible.
func collide(a, b endpoint.URL) bool {
	if a.IsSocket() || b.IsSocket() {
		return a.IsSocket() == b.IsSocket() && a.Addr == b.Addr
	}
	hostA, portA := a.HostPort()
	hostB, portB := b.HostPort()
	local := func(host string) string { return strings.Replace(host, "localhost", "127.0.0.1", 1) }
	return portA == portB && portA != 0 && (local(hostA) == local(hostB) || cli.EveryAddress(hostA) || cli.EveryAddress(hostB))
}

func (c *Config) checkOrigins() error {
	for _, origin := range splitNames(c.origins) {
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
	case slices.ContainsFunc(urls, everyAddress) && !c.AsEtcd:
		return cli.Usagef("clients cannot dial %s; say with --advertise-client which address of this machine they should use", c.AdvertiseClient)
	case c.clients.hasKeys() && urls[0].Scheme == "":
		c.AdvertiseClient = urls[0].WithScheme(false).String() // or commands with certificates would speak TLS to it
	}
	return nil
}

// isLocal reports whether only this machine can reach an address.
func isLocal(address string) bool {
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

// hostNames returns the names under which HTTP is served, besides those in the certificate.
func (c *Config) hostNames() []string {
	names := splitNames(c.HTTPHosts)
	if c.AsEtcd && len(names) == 0 {
		return []string{"*"}
	}
	for _, address := range []string{c.AdvertiseClient, c.peerAddr(""), c.ListenClient, c.ListenHTTP} {
		urls, _ := endpoint.Parse(address) // an empty one has no names
		for _, u := range urls {
			host, _ := u.HostPort()
			names = append(names, strings.TrimSuffix(host, "."))
		}
	}
	return names
}

// splitNames returns the elements of a list of hosts or web sites.
func splitNames(list string) []string {
	names := strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
	for k := range names {
		names[k] = strings.TrimSuffix(names[k], "/")
	}
	return names
}

// readableBy returns an address of this server that all members can read. Releases before level 4
// know only host:port, so they get one URL of a list, if one has the cluster's usual scheme.
func (c *Config) readableBy(members []raft.Member, self raft.NodeID, address string) string {
	older := func(m raft.Member) bool { return m.ID != self && m.Level != 0 && m.Level < raft.LevelFloor }
	if !slices.ContainsFunc(members, older) {
		return address
	}
	urls, _ := endpoint.Parse(address) // an empty one stays empty
	for _, u := range urls {
		if short := endpoint.Record([]endpoint.URL{u}, c.ownKeys()); short == u.Addr {
			return short
		}
	}
	return address
}
