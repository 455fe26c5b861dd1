package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"veche/internal/cli"
	"veche/internal/endpoint"
)

// srvDiscovery is where DNS names the members. Its records have no names, so the id of such a
// founder follows from its address, and each has its name recorded once there is a leader.
type srvDiscovery struct {
	domain, suffix string
	own            string // the address by which this server finds itself in the records
}

// checkDiscovery leaves the peer address to the records, since certificates may cover only the names
// in them.
func (c *Config) checkDiscovery() error {
	if c.InitialCluster != "" {
		return cli.Usagef("--discovery-srv and --initial-cluster exclude each other: both name the founders")
	}
	c.srv.own, c.AdvertisePeer = cmp.Or(c.AdvertisePeer, c.ListenPeer), ""
	if _, err := endpoint.Parse(c.srv.own); err != nil {
		return cli.Usagef("--advertise-peer is %q: %v", c.srv.own, err)
	}
	return nil
}

// discover sets the peers and this server's address from the records, if --discovery-srv is set.
func (c *Config) discover(ctx context.Context) error {
	if c.srv.domain == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, joinMax)
	defer cancel()
	addresses, err := c.lookUpMembers(ctx)
	if err != nil {
		return cli.Failf("--discovery-srv %s: %v", c.srv.domain, err)
	}
	c.peers, c.AdvertisePeer = nil, ""
	for _, address := range addresses {
		switch {
		case !samePlace(ctx, address, c.srv.own):
		case c.AdvertisePeer != "":
			return cli.Usagef("--discovery-srv %s lists this server twice, as %s and %s; remove one of the records", c.srv.domain, c.AdvertisePeer, address)
		default:
			c.AdvertisePeer = address
		}
		c.peers = append(c.peers, peer{Addr: address})
	}
	switch {
	case c.AdvertisePeer == "":
		return cli.Usagef("--discovery-srv %s lists %s, and none of them is this server's %s; add a record, or correct --advertise-peer", c.srv.domain, strings.Join(addresses, ", "), c.srv.own)
	case len(c.peers) > cli.MaxMembers:
		return cli.Usagef("--discovery-srv %s lists %d servers; more than %d only make every write slower", c.srv.domain, len(c.peers), cli.MaxMembers)
	case c.Found && len(c.peers) > 1:
		return cli.Usagef("found makes a cluster of this server alone, and --discovery-srv %s lists %d; start each of them with veche serve", c.srv.domain, len(c.peers))
	}
	return nil
}

// lookUpMembers returns the addresses in etcd's records for peers with TLS and without, sorted. One of
// the two may be missing, but not fail: a part of the founders would found another cluster.
func (c *Config) lookUpMembers(ctx context.Context) ([]string, error) {
	var addresses, names []string
	for _, kind := range []struct{ service, scheme string }{{"etcd-server-ssl", endpoint.HTTPS}, {"etcd-server", endpoint.HTTP}} {
		service := strings.TrimSuffix(kind.service+"-"+c.srv.suffix, "-")
		names = append(names, "_"+service+"._tcp."+c.srv.domain)
		_, records, err := net.DefaultResolver.LookupSRV(ctx, service, "tcp", c.srv.domain)
		if e, ok := errors.AsType[*net.DNSError](err); err != nil && (!ok || !e.IsNotFound) {
			return nil, err
		}
		for _, r := range records {
			host := strings.ToLower(strings.TrimSuffix(r.Target, "."))
			u := endpoint.URL{Scheme: kind.scheme, Addr: net.JoinHostPort(host, strconv.Itoa(int(r.Port)))}
			addresses = append(addresses, endpoint.Record([]endpoint.URL{u}, c.ownKeys()))
		}
	}
	if len(addresses) == 0 {
		return nil, fmt.Errorf("there is no SRV record %s", strings.Join(names, " or "))
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), nil
}

// samePlace reports whether two addresses have a port in common, if need be after resolving their hosts.
func samePlace(ctx context.Context, a, b string) bool {
	if endpoint.Overlap(a, b) {
		return true
	}
	those := resolved(ctx, b)
	return slices.ContainsFunc(resolved(ctx, a), func(at string) bool { return slices.Contains(those, at) })
}

// resolved returns each IP address and port that an address stands for.
func resolved(ctx context.Context, address string) (all []string) {
	urls, _ := endpoint.Parse(address) // checked
	for _, u := range urls {
		host, port := u.HostPort()
		ips, _ := net.DefaultResolver.LookupHost(ctx, host) // a name that is unknown stands for none
		for _, ip := range ips {
			all = append(all, net.JoinHostPort(ip, strconv.Itoa(port)))
		}
	}
	return all
}
