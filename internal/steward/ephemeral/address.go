package ephemeral

import (
	"net/netip"
	"slices"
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
	if addr == own && addr != "" && n.local != "" {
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
