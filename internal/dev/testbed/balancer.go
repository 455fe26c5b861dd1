package testbed

import (
	"io"
	"net"
	"net/netip"

	"veche/internal/dev/testenv"
)

// balancerPort is the one address of a balancer.
const balancerPort = 2379

// AddBalancer returns one address for some others, on a machine of its own.
// It gives the connections of each client's machine to them in turn, beginning with the first.
// It has no health check, and only passes over a target that refuses the connection.
func (c *Cluster) AddBalancer(targets ...string) (addr string) {
	c.Helper()
	c.virtualFault("add a balancer for %v", targets)
	ip := c.newIP()
	addr, sockets := netip.AddrPortFrom(ip, balancerPort).String(), c.net.Start(ip)
	l, err := sockets.Listen(addr)
	testenv.Check(c, err)
	c.Cleanup(func() { l.Close(); sockets.End() })
	pipe := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // either end closes both
		_, _ = to.Close(), from.Close()
	}
	c.tasks.Go(func() {
		for turns := map[string]int{}; ; {
			near, err := l.Accept()
			if err != nil {
				return
			}
			var far net.Conn
			client, _, _ := net.SplitHostPort(near.RemoteAddr().String())
			for try := 0; far == nil && try < len(targets); try, turns[client] = try+1, turns[client]+1 {
				if conn, err := sockets.Dialer(0)(c.TB.Context(), "tcp", targets[turns[client]%len(targets)]); err == nil {
					far = conn
				}
			}
			if far == nil {
				_ = near.Close() // as a balancer without a server does
				continue
			}
			c.tasks.Go(func() { pipe(near, far) })
			c.tasks.Go(func() { pipe(far, near) })
		}
	})
	return addr
}
