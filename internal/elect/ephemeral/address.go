package ephemeral

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"veche/internal/sys/endpoint"
	"veche/internal/sys/network"
)

// localAddress returns where the processes of this machine reach the peer port.
func (n *Node) localAddress() string {
	bound := n.ports.address()
	if !bound.Addr().IsUnspecified() {
		return bound.String()
	}
	own, _ := n.ownAddresses() // the usual one will do
	own = append(own, netip.AddrFrom4([4]byte{127, 0, 0, 1}))
	return netip.AddrPortFrom(own[slices.IndexFunc(own, netip.Addr.IsLoopback)], bound.Port()).String()
}

// near returns the address at which this machine dials a candidate. own is the one that this candidate advertises.
// If that is wrong, or is that of a NAT, its cluster would hold the witness and yet serve no steward.
func (n *Node) near(addr, own string) string {
	if addr == own && addr != "" {
		return n.local
	}
	return addr
}

// nearVoters returns the addresses at which this machine dials the voters. The caller holds mu.
func (n *Node) nearVoters() []string {
	addrs := n.rules.View().Voters()
	for i, addr := range addrs {
		addrs[i] = n.near(addr, n.rules.Address())
	}
	return addrs
}

// ownAddresses returns the addresses of this machine.
func (n *Node) ownAddresses() (own []netip.Addr, err error) {
	all, err := n.cfg.Platform.InterfaceAddrs()
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			own = append(own, prefix.Addr())
		}
	}
	return own, err
}

// ownTowards returns the address of the peer port, as seen from a server.
func (n *Node) ownTowards(ctx context.Context, server string) (string, error) {
	port := n.ports.address()
	if !port.Addr().IsUnspecified() {
		return port.String(), nil
	}
	urls, _ := endpoint.Parse(server)                    // checked
	route, err := network.Dial(ctx, "udp", urls[0].Addr) // it sends nothing
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(route.LocalAddr().(*net.UDPAddr).IP.String(), strconv.Itoa(int(port.Port()))), route.Close()
}
