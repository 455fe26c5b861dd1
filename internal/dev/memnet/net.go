package memnet

import (
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// latency is the delay of a healthy link. Without one, a loop of requests would stop virtual time.
	latency = 250 * time.Microsecond
	// windowBytes is how much may be unacknowledged or unread before a write waits.
	windowBytes = 1 << 20
	// redialEvery is how often a lost SYN is repeated, and dialMax for how long.
	redialEvery, dialMax = time.Second, 2 * time.Minute
	// firstFreePort begins the ports that are chosen for a process.
	firstFreePort = 1 << 15
)

// A Net connects machines, each of which is an IP address.
type Net struct {
	mu        sync.Mutex // guards: the rest, and all of each Process, listener and conn
	links     map[[2]netip.Addr]Link
	names     map[string]netip.Addr
	listeners map[port]*listener
	conns     map[*conn]struct{} // those that are open, or have something to send
	chosen    uint16             // how many ports
}

// A Link is the way from one machine to another. The zero value is healthy.
type Link struct {
	Cut      bool          // it drops everything
	Loses    bool          // with Cut: senders try again only after pauses that double, also once it has healed
	Delay    time.Duration // beyond the usual one
	BytesMax int           // if not 0, it drops larger writes, as a path with a wrong MTU does

	// Resets, if not nil, sees each write that has crossed the link. If it returns true, the connection is reset
	// at both ends, as by a firewall, and all unread data are lost. It must not use the network.
	Resets func(data []byte) bool
}

// port is the address of a socket.
type port struct {
	netip.AddrPort
	udp bool
}

// New returns a network whose links are healthy.
func New() *Net {
	return &Net{
		links: map[[2]netip.Addr]Link{}, names: map[string]netip.Addr{},
		listeners: map[port]*listener{}, conns: map[*conn]struct{}{},
	}
}

// Name makes a host name lead to a machine in later dials. Open connections stay as they are.
func (n *Net) Name(host string, ip netip.Addr) { n.update(func() { n.names[host] = ip }) }

// resolve parses an address, which may have a host name.
func (n *Net) resolve(addr string) (netip.AddrPort, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if host, number, err := net.SplitHostPort(addr); err == nil && n.names[host].IsValid() {
		addr = net.JoinHostPort(n.names[host].String(), number)
	}
	return netip.ParseAddrPort(addr)
}

// Change changes one direction of a link.
func (n *Net) Change(from, to netip.Addr, change func(*Link)) {
	n.update(func() {
		l := n.link(from, to)
		change(&l)
		n.links[[2]netip.Addr{from, to}] = l
	})
}

// Heal makes all links healthy.
func (n *Net) Heal() { n.update(func() { clear(n.links) }) }

func (n *Net) link(from, to netip.Addr) Link { return n.links[[2]netip.Addr{from, to}] }

// update calls change, and has everything that waits look again.
func (n *Net) update(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
	for c := range n.conns {
		c.transmit()
		c.changed.Broadcast()
	}
	for _, l := range n.listeners {
		l.changed.Broadcast()
	}
}

func (n *Net) freePort(ip netip.Addr, udp bool) port {
	n.chosen++
	return port{netip.AddrPortFrom(ip, firstFreePort|n.chosen), udp}
}
