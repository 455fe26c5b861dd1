package memnet

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"veche/internal/sys/network"
)

// A Process owns sockets on a machine. It implements network.Network.
type Process struct {
	net          *Net
	ip           netip.Addr
	paused, dead bool
}

// Start returns a new process on a machine.
func (n *Net) Start(ip netip.Addr) *Process { return &Process{net: n, ip: ip} }

// Pause sets whether the process is stopped. Then it receives nothing, and what it sends is held back.
// Its kernel still takes connections and data.
func (p *Process) Pause(paused bool) { p.net.update(func() { p.paused = paused }) }

// End closes the sockets of the process, which can open no others. What it has sent still arrives.
// Accept goes on waiting, since a server would take an error for a second reason to stop.
func (p *Process) End() {
	p.net.update(func() {
		for c := range p.net.conns {
			if c.owner == p {
				c.dropHeld()
			}
		}
		p.dead, p.paused = true, false
		for c := range p.net.conns {
			if c.owner == p {
				c.close()
			}
		}
		for _, l := range p.net.listeners {
			if l.owner == p {
				l.unbind()
			}
		}
	})
}

// InterfaceAddrs implements network.Network.
func (p *Process) InterfaceAddrs() ([]net.Addr, error) {
	return []net.Addr{&net.IPNet{IP: p.ip.AsSlice(), Mask: net.CIDRMask(p.ip.BitLen(), p.ip.BitLen())}}, nil
}

// Pipe returns a connection with another process: first this one's end.
func (p *Process) Pipe(other *Process) (near, far net.Conn) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	c := p.connect(other, p.net.freePort(other.ip, false))
	return c, c.peer
}

// Dialer implements network.Network.
func (p *Process) Dialer(silence time.Duration) network.DialFunc {
	return func(ctx context.Context, kind, addr string) (net.Conn, error) {
		at, err := p.net.resolve(addr)
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: kind, Err: err}
		}
		to := port{at, kind == "udp"}
		c, err := p.dial(ctx, to, silence)
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: kind, Addr: to.addr(), Err: err}
		}
		return c, nil
	}
}

func (p *Process) dial(ctx context.Context, to port, silence time.Duration) (*conn, error) {
	for began := time.Now(); !to.udp; {
		wait, answered := p.handshake(to.Addr())
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if answered {
			break
		}
		if time.Since(began) >= cmp.Or(silence, dialMax) {
			return nil, os.NewSyscallError("connect", syscall.ETIMEDOUT)
		}
	}
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	l := p.net.listeners[to]
	switch {
	case p.dead, l == nil && !to.udp:
		return nil, os.NewSyscallError("connect", syscall.ECONNREFUSED)
	case l == nil: // only the first packet finds that out
		c := p.connect(p.net.Start(to.Addr()), to)
		c.peer.close()
		return c, nil
	}
	c := p.connect(l.owner, to)
	c.silence, l.backlog = silence, append(l.backlog, c.peer)
	l.changed.Broadcast()
	return c, nil
}

// handshake returns how long the answer to a SYN takes, or else when the next one is sent.
func (p *Process) handshake(to netip.Addr) (wait time.Duration, answered bool) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	there, back := p.net.link(p.ip, to), p.net.link(to, p.ip)
	if there.Cut || back.Cut || p.paused {
		return redialEvery, false
	}
	return 2*latency + there.Delay + back.Delay, true
}

// connect returns this process's end of a new connection.
func (p *Process) connect(other *Process, to port) *conn {
	near, far := newConn(p, p.net.freePort(p.ip, to.udp)), newConn(other, to)
	near.peer, far.peer = far, near
	return near
}

func (p port) addr() net.Addr {
	if p.udp {
		return net.UDPAddrFromAddrPort(p.AddrPort)
	}
	return net.TCPAddrFromAddrPort(p.AddrPort)
}
