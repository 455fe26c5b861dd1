package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/sys/endpoint"
)

// discover sets the peers and this server's address from the records, if --discovery-srv is set.
func (c *Setup) discover(ctx context.Context) error {
	if c.SRV.Domain == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, joinMax)
	defer cancel()
	addresses, err := c.lookUpMembers(ctx)
	if err != nil {
		return cli.Failf("--discovery-srv %s: %v", c.SRV.Domain, err)
	}
	c.Peers, c.AdvertisePeer = nil, ""
	for _, address := range addresses {
		switch {
		case !samePlace(ctx, address, c.SRV.Own):
		case c.AdvertisePeer != "":
			return cli.Usagef("--discovery-srv %s lists this server twice, as %s and %s; remove one of the records", c.SRV.Domain, c.AdvertisePeer, address)
		default:
			c.AdvertisePeer = address
		}
		c.Peers = append(c.Peers, config.Peer{Addr: address})
	}
	switch {
	case c.AdvertisePeer == "":
		return cli.Usagef("--discovery-srv %s lists %s, and none of them is this server's %s; add a record, or correct --advertise-peer", c.SRV.Domain, strings.Join(addresses, ", "), c.SRV.Own)
	case len(c.Peers) > cli.MaxMembers:
		return cli.Usagef("--discovery-srv %s lists %d servers; more than %d only make every write slower", c.SRV.Domain, len(c.Peers), cli.MaxMembers)
	case c.Found && len(c.Peers) > 1:
		return cli.Usagef("found makes a cluster of this server alone, and --discovery-srv %s lists %d; start each of them with veche serve", c.SRV.Domain, len(c.Peers))
	}
	return nil
}

// lookUpMembers returns the addresses in etcd's records for peers with TLS and without, sorted. One of
// the two may be missing, but not fail: a part of the founders would found another cluster.
func (c *Setup) lookUpMembers(ctx context.Context) ([]string, error) {
	var addresses, names []string
	for _, kind := range []struct{ service, scheme string }{{"etcd-server-ssl", endpoint.HTTPS}, {"etcd-server", endpoint.HTTP}} {
		service := strings.TrimSuffix(kind.service+"-"+c.SRV.Suffix, "-")
		names = append(names, "_"+service+"._tcp."+c.SRV.Domain)
		records, err := lookUpService(ctx, service, c.SRV.Domain)
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			host := strings.ToLower(strings.TrimSuffix(r.Target, "."))
			u := endpoint.URL{Scheme: kind.scheme, Addr: net.JoinHostPort(host, strconv.Itoa(int(r.Port)))}
			addresses = append(addresses, endpoint.Record([]endpoint.URL{u}, c.OwnKeys()))
		}
	}
	if len(addresses) == 0 {
		return nil, fmt.Errorf("there is no SRV record %s", strings.Join(names, " or "))
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), nil
}

// lookUpService returns the records of a service, or none if DNS says that there are none. After an error, Go's
// resolver goes on through the search list, and reports only the last result. So the domain itself must confirm an absence.
func lookUpService(ctx context.Context, service, domain string) ([]*net.SRV, error) {
	for _, name := range []string{domain, strings.TrimSuffix(domain, ".") + "."} {
		_, records, err := net.DefaultResolver.LookupSRV(ctx, service, "tcp", name)
		if e, ok := errors.AsType[*net.DNSError](err); !ok || !e.IsNotFound {
			return records, err
		}
	}
	return nil, nil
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
