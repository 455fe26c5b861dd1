package ephemeral

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"veche/internal/config"
	"veche/internal/endpoint"
	"veche/internal/muster"
)

// A listing is the answer to a query.
type listing struct {
	asked muster.Time
	addrs []string
	own   string // "" if it is not among them
}

// list tells the rules who the candidates are, and this one's address. With DNS it goes on until the candidate ends.
func (n *Node) list() {
	e := n.cfg.Ephemeral
	if e.DNS.Name == "" {
		for _, _, ok := n.query(n.ctx); !ok && n.pause(queryEveryMax, nil); {
			_, _, ok = n.query(n.ctx)
		}
		return
	}
	for more := true; more; more = n.pause(min(n.spread(min(e.Delay/queriesPerDelay, queryEveryMax)), e.Delay/spareQueriesPerDelay), nil) {
		n.tasks.Go(func() { n.query(n.ctx) }) // a lost packet must not delay the next query
	}
}

// query returns the present listing, and the time before it was asked for. The next step records both in the rules.
func (n *Node) query(ctx context.Context) (asked muster.Time, addrs []string, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, queryMax)
	defer cancel()
	asked, own := now(), n.cfg.AdvertisePeer
	var err error
	switch name := n.cfg.Ephemeral.DNS; {
	case name.Name != "":
		if addrs, err = resolve(ctx, name); err == nil {
			own, err = n.ownAmong(addrs)
		}
	case n.cfg.Seeds != nil && own == "":
		own, err = n.ownTowards(ctx, n.cfg.Seeds)
	default:
		for _, p := range n.cfg.Peers {
			addrs = append(addrs, p.Addr)
		}
	}
	if err == nil {
		n.listed.Store(&listing{asked, addrs, own})
	}
	n.step(func(muster.Time) { n.dnsError = err })
	return asked, addrs, err == nil
}

// resolve returns the addresses of a name, in order.
func resolve(ctx context.Context, name config.DNSName) (addrs []string, err error) {
	// A resolver would let this query share the answer of an earlier one, so each has its own. Without
	// StrictErrors, the answer could lack one family of addresses.
	r, host := &net.Resolver{PreferGo: true, StrictErrors: true}, name.Name
	if name.Server != "" {
		host = strings.TrimSuffix(host, ".") + "."
		r.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, network, name.Server)
		}
	}
	ips, err := r.LookupNetIP(ctx, "ip", host)
	if failed, ok := err.(*net.DNSError); ok && name.Server != "" { //nolint:errorlint // it is not wrapped
		failed.Server = name.Server
	}
	for _, ip := range ips {
		addrs = append(addrs, netip.AddrPortFrom(ip.Unmap(), name.Port).String())
	}
	slices.Sort(addrs)
	return slices.Compact(addrs), err
}

// ownAmong returns the first of some addresses that is this candidate's, or "".
func (n *Node) ownAmong(addrs []string) (_ string, err error) {
	own := []netip.Addr{n.ports.address().Addr()}
	if advertised, err := netip.ParseAddrPort(n.cfg.AdvertisePeer); err == nil {
		own[0] = advertised.Addr().Unmap()
	} else if own[0].IsUnspecified() {
		if own, err = ownAddresses(); err != nil {
			return "", err
		}
	}
	for _, addr := range addrs {
		if slices.Contains(own, netip.MustParseAddrPort(addr).Addr()) {
			return addr, nil
		}
	}
	return "", nil
}

// ownAddresses returns the addresses of this machine.
func ownAddresses() (own []netip.Addr, err error) {
	all, err := net.InterfaceAddrs()
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			own = append(own, prefix.Addr())
		}
	}
	return own, err
}

// ownTowards returns the address at which some seeds can dial this candidate.
func (n *Node) ownTowards(ctx context.Context, seeds []string) (own string, err error) {
	port := n.ports.address()
	if !port.Addr().IsUnspecified() {
		return port.String(), nil
	}
	for _, seed := range seeds {
		urls, _ := endpoint.Parse(seed) // checked
		var route net.Conn
		if route, err = (&net.Dialer{}).DialContext(ctx, "udp", urls[0].Addr); err == nil { // it sends nothing
			return net.JoinHostPort(route.LocalAddr().(*net.UDPAddr).IP.String(), strconv.Itoa(int(port.Port()))), route.Close()
		}
	}
	return "", err
}
