package memnet

import (
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
)

// listener implements net.Listener.
type listener struct {
	owner     *Process
	at, bound port // the address of bound may be unspecified
	backlog   []*conn
	closed    bool
	changed   *sync.Cond
}

// Listen implements network.Network.
func (p *Process) Listen(addr string) (net.Listener, error) { return p.listen("tcp", addr) }

// ListenUDP returns a listener with a connection for each socket that sends to addr. A read returns one packet.
func (p *Process) ListenUDP(addr string) (net.Listener, error) { return p.listen("udp", addr) }

func (p *Process) listen(kind, addr string) (net.Listener, error) {
	if strings.HasPrefix(addr, ":") {
		addr = "[::]" + addr
	}
	asked, err := netip.ParseAddrPort(addr)
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	at := port{netip.AddrPortFrom(p.ip, asked.Port()), kind == "udp"}
	if at.Port() == 0 {
		at = p.net.freePort(p.ip, at.udp)
	}
	bound := port{netip.AddrPortFrom(asked.Addr(), at.Port()), at.udp}
	switch {
	case err != nil:
	case p.dead, asked.Addr() != p.ip && !asked.Addr().IsUnspecified():
		err = os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
	case p.net.listeners[at] != nil:
		err = os.NewSyscallError("bind", syscall.EADDRINUSE)
	default:
		p.net.listeners[at] = &listener{owner: p, at: at, bound: bound, changed: sync.NewCond(&p.net.mu)}
		return p.net.listeners[at], nil
	}
	return nil, &net.OpError{Op: "listen", Net: kind, Addr: bound.addr(), Err: err}
}

func (l *listener) Addr() net.Addr { return l.bound.addr() }

func (l *listener) Accept() (net.Conn, error) {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	for ; !l.closed; l.changed.Wait() {
		if len(l.backlog) > 0 && !l.owner.paused {
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
	}
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	l.closed = true
	l.unbind()
	l.changed.Broadcast()
	return nil
}

// unbind frees the port, unless a later process has it.
func (l *listener) unbind() {
	for _, c := range l.backlog {
		c.close()
	}
	if l.backlog = nil; l.owner.net.listeners[l.at] == l {
		delete(l.owner.net.listeners, l.at)
	}
}
