package lookup

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"veche/internal/sys/network"
)

// families are what ForDialing asks each server for, in turn. A firewall may drop the queries for one family.
var families = []string{"ip", "ip4", "ip6"}

// ForDialing returns at least one address of a host, but perhaps not all.
//
// Go's resolver waits 5 s for a silent server or a lost packet, and begins with the same server the next time. A caller
// with less time would never get an answer. So if one server is slow, this asks the next one too. It keeps no
// addresses, since an old one may lead to a server that has been replaced.
func (f Files) ForDialing(ctx context.Context, host string) ([]string, error) {
	if _, err := netip.ParseAddr(host); err == nil {
		return []string{host}, nil
	}
	servers := f.servers()
	count := len(servers)
	ips, err := network.Race[[]netip.Addr]{
		Count: count * len(families), Lead: serverLead,
		Try: func(ctx context.Context, i int) ([]netip.Addr, error) {
			resolver := resolverAt(servers[i%count])
			if i == 0 && f == System() {
				resolver = net.DefaultResolver // it may know further sources of names
			}
			return resolver.LookupNetIP(ctx, families[i/count], host)
		},
		IsFinal: func(i int, err error) bool {
			e, ok := errors.AsType[*net.DNSError](err)
			return ok && e.IsNotFound && i < count
		},
	}.Run(ctx)
	if first, ok := errors.AsType[*net.DNSError](err); ok {
		return nil, first // the others would name the wrong server
	}
	var addrs []string
	for _, ip := range ips {
		addrs = append(addrs, ip.Unmap().String())
	}
	return addrs, err
}

// resolverAt returns Go's resolver with the machine's hosts file and search domains, and only one server.
func resolverAt(server string) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, kind, _ string) (net.Conn, error) {
		return network.Dial(ctx, kind, server)
	}}
}
