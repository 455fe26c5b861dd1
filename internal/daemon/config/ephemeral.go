package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"veche/internal/daemon/cli"
	"veche/internal/sys/endpoint"
)

const (
	// DefaultDNSDelay suits servers that are told of each container at once, and whose records have a TTL of up to 5 s.
	DefaultDNSDelay = 10 * time.Second
	// A voter stops when no answer of DNS is younger than the delay, so that must be far above a query's time.
	dnsDelayMin, dnsDelayMax = time.Second, 10 * time.Minute
	// expectMax is the number of candidates that a cluster is made for.
	expectMax = 200
	// failureDomainMax is the length of a label's value in Kubernetes.
	failureDomainMax = 63
)

// Ephemeral has the settings of a candidate that comes and goes. It finds the others by a Witness,
// by DNS, by Config.Peers or by Config.Seeds.
type Ephemeral struct {
	Witness Witness       // zero without a Lease or a row
	DNS     DNSName       // zero without DNS
	Delay   time.Duration // by which DNS may lag; 0 without DNS
	Expect  int           // how many candidates a new cluster needs; 0 for the default

	FailureDomain string // the zone of this candidate; may be empty
}

// A DNSName is a name whose addresses are the candidates.
type DNSName struct {
	Name   string
	Port   uint16
	Server string // to ask instead of the machine's; may be empty
}

// IsDNSName reports whether a value of --peers is meant as a DNSName.
func IsDNSName(peers string) bool {
	return strings.HasPrefix(strings.ToLower(strings.TrimSpace(peers)), "dns:")
}

// ParseDNSName reads dns:NAME:PORT or dns://SERVER:PORT/NAME:PORT.
func ParseDNSName(text string) (d DNSName, err error) {
	const form = "it must have the form dns:NAME:PORT, or dns://SERVER:PORT/NAME:PORT"
	rest := strings.TrimSpace(text)[len("dns:"):]
	if withServer, ok := strings.CutPrefix(rest, "//"); ok {
		if d.Server, rest, ok = strings.Cut(withServer, "/"); !ok {
			return d, errors.New(form)
		}
		if ip, err := netip.ParseAddr(strings.Trim(d.Server, "[]")); err == nil {
			d.Server = netip.AddrPortFrom(ip, 53).String()
		} else if _, err := netip.ParseAddrPort(d.Server); err != nil && d.Server != "" {
			return d, fmt.Errorf("the server %q is no IP address", d.Server)
		}
	}
	name, port, err := net.SplitHostPort(rest)
	if err != nil || name == "" || strings.ContainsAny(name, ",=/ \t") {
		return d, errors.New(form)
	}
	number, err := parsePort(port)
	if err != nil {
		return d, err
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return d, fmt.Errorf("%s is an address, and not a name that lists all candidates", name)
	}
	d.Name, d.Port = strings.ToLower(name), number
	return d, nil
}

// checkEphemeral is checkAddresses for an ephemeral candidate. It leaves AdvertisePeer empty if the candidate has to find it out.
func (c *Config) checkEphemeral() (err error) {
	e := c.Ephemeral
	switch {
	case c.Given["advertise-client"]:
		return cli.Usagef("--advertise-client has no use with --ephemeral, since clients reach a voter at its peer port")
	case e.Expect < 0 || e.Expect > expectMax:
		return cli.Usagef("--expect is %d; it must be from 1 to %d", e.Expect, expectMax)
	case len(e.FailureDomain) > failureDomainMax || strings.ContainsFunc(e.FailureDomain, outsideDomainName):
		return cli.Usagef("--failure-domain is %q; it must have at most %d letters, digits and characters of -_./: as in eu-west-1a", e.FailureDomain, failureDomainMax)
	case c.Join != "" && (e.DNS.Name != "" || e.Witness.Name != "" || c.InitialCluster != ""):
		return cli.Usagef("--join and --peers exclude each other; with --ephemeral, --peers also enters a cluster that runs")
	case e.Witness.Name != "":
		err = c.checkByLease()
	case e.DNS.Name != "":
		err = c.checkByDNS()
	case c.Join != "":
		err = c.checkBySeeds()
	default:
		err = c.checkByList()
	}
	if err != nil {
		return err
	}
	ports, _ := c.Ports() // checkListen reports the error
	for _, p := range ports {
		if p.IsSocket() || p.IsTLS() != c.OwnKeys() && p.Flag != "listen-http" {
			return cli.Usagef("%s cannot be used with --ephemeral; give an address of the form host:port", p.Text)
		}
	}
	if !c.OwnKeys() && !c.Insecure && !IsLocal(c.ListenPeer) {
		return cli.Usagef("the peer port %s can be reached from beyond this machine and has no TLS: give all candidates one secret in VECHE_SECRET (veche secret makes one), "+
			"or pass --insecure-i-understand if the network is yours alone", c.ListenPeer)
	}
	return c.checkListen()
}

// outsideDomainName reports whether the name of a failure domain may not have a character. That catches a variable which was not expanded.
func outsideDomainName(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:", r) || r > unicode.MaxASCII
}

// listenUnlessGiven sets the default of --listen-peer.
func (c *Config) listenUnlessGiven(host string, port int) {
	if !c.Given["listen-peer"] {
		c.ListenPeer = net.JoinHostPort(host, strconv.Itoa(port))
	}
}

func (c *Config) checkByDNS() error {
	e := c.Ephemeral
	if e.Delay < dnsDelayMin || e.Delay > dnsDelayMax {
		return cli.Usagef("--dns-delay is %v; it must be from %v to %v", e.Delay, dnsDelayMin, dnsDelayMax)
	}
	if _, err := netip.ParseAddrPort(c.AdvertisePeer); err != nil && c.AdvertisePeer != "" {
		return cli.Usagef("--advertise-peer is %q; it must be the IP address that %s lists for this candidate, with its port", c.AdvertisePeer, e.DNS.Name)
	}
	e.Expect = cmp.Or(e.Expect, 3)
	c.listenUnlessGiven("", int(e.DNS.Port))
	if urls, err := endpoint.Parse(c.ListenPeer); err == nil && c.AdvertisePeer == "" {
		if _, port := urls[0].HostPort(); port != int(e.DNS.Port) {
			return cli.Usagef("--listen-peer has the port %d, but --peers tells the others to dial the port %d; make them equal, or name the address that leads here with --advertise-peer", port, e.DNS.Port)
		}
	}
	return nil
}

func (c *Config) checkBySeeds() (err error) {
	if IsDNSName(c.Join) || IsLease(c.Join) && strings.Count(c.Join, ":") == 2 && !strings.Contains(c.Join, ",") {
		return cli.Usagef("--join takes the peer addresses of some candidates; give a name that lists all of them to --peers")
	}
	if c.Seeds, err = cli.ParseEndpoints(c.Join); err != nil {
		return cli.Usagef("--join: %v", err)
	}
	urls, _ := endpoint.Parse(c.Seeds[0]) // parsed
	if host, port := urls[0].HostPort(); cli.Loopback(host) {
		c.listenUnlessGiven(host, 0)
	} else {
		c.listenUnlessGiven("", port)
	}
	if _, err := c.parsePeers(c.Name + "=" + c.AdvertisePeer); err != nil && c.AdvertisePeer != "" {
		return cli.Usagef("--advertise-peer: %v", err)
	}
	return nil
}

func (c *Config) checkByList() (err error) {
	if c.Peers, err = c.parsePeers(c.InitialCluster); err != nil {
		if !strings.ContainsAny(c.InitialCluster, "=,") {
			return cli.Usagef("--peers: %v; on Kubernetes, use --witness kubernetes:LEASE; "+
				"if every answer for that name lists all running candidates, as with Compose, write dns:%s; "+
				"on other platforms, use --store with PostgreSQL: see docs/elect/platforms.md", err, c.InitialCluster)
		}
		return cli.Usagef("--peers: %v", err)
	}
	e, own := c.Ephemeral, slices.IndexFunc(c.Peers, func(p Peer) bool { return p.Name == c.Name })
	switch e.Expect = cmp.Or(e.Expect, len(c.Peers)); {
	case e.Expect > len(c.Peers):
		return cli.Usagef("--expect is %d, but --peers lists only %d candidates", e.Expect, len(c.Peers))
	case own < 0 && !c.Given["name"]:
		return cli.Usagef("the name %q is not in --peers, which has %s; say with --name which of them this is, or give another name to a candidate that never votes", c.Name, PeerNames(c.Peers))
	case own < 0:
		c.warn("this candidate is not in --peers, so it never votes", "name", c.Name, "listed", PeerNames(c.Peers))
		c.AdvertisePeer = ""
		c.listenUnlessGiven("127.0.0.1", 0)
		return nil
	case c.AdvertisePeer != "" && c.AdvertisePeer != c.Peers[own].Addr:
		return cli.Usagef("--advertise-peer is %s, but --peers tells the others to dial %s at %s; make them equal", c.AdvertisePeer, c.Name, c.Peers[own].Addr)
	}
	c.AdvertisePeer = c.Peers[own].Addr
	urls, _ := endpoint.Parse(c.AdvertisePeer) // parsed
	host, port := urls[0].HostPort()
	if urls[0].IsSocket() {
		return cli.Usagef("--peers has the socket %s, and --ephemeral needs addresses of the form host:port", c.AdvertisePeer)
	} else if !cli.Loopback(host) {
		host = "" // it may be a name, or belong to a NAT
	}
	c.listenUnlessGiven(host, port)
	return nil
}
