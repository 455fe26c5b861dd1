package ephemeral

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"veche/internal/cli"
	"veche/internal/config"
	"veche/transport"
)

// ports are the listeners of a candidate.
type ports struct {
	peer    net.Listener
	byFlag  map[net.Listener]string // all of them, with peer
	outlets atomic.Pointer[outlets] // nil while no server runs
}

// outlets are the listeners of a server. They accept what the ports pass on.
type outlets struct{ peer, client, http *outlet }

// listen opens the ports.
func listen(ctx context.Context, c *config.Config, log *slog.Logger) (*ports, error) {
	all, err := c.Ports()
	if err != nil {
		return nil, err
	}
	p, began := &ports{byFlag: map[net.Listener]string{}}, time.Now()
	for _, port := range all {
		l, err := transport.Listen(port.Addr)
		if errors.Is(err, syscall.EADDRINUSE) {
			log.Info("waiting for the previous process to leave", "err", err, "limit", predecessorMax)
		}
		for errors.Is(err, syscall.EADDRINUSE) && time.Since(began) < predecessorMax && ctx.Err() == nil {
			time.Sleep(changePause)
			l, err = transport.Listen(port.Addr)
		}
		if err != nil {
			p.close()
			return nil, cli.Usagef("%s cannot be listened on: %v", port.Text, err)
		}
		if p.byFlag[l] = port.Flag; port.Flag == "listen-peer" && p.peer == nil {
			p.peer = l
		}
	}
	return p, nil
}

// address returns that of the peer port.
func (p *ports) address() netip.AddrPort {
	a := p.peer.Addr().(*net.TCPAddr).AddrPort()
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

func (p *ports) close() {
	for l := range p.byFlag {
		_ = l.Close() // it only ends Accept
	}
}

func (p *ports) openOutlets() *outlets {
	o := &outlets{peer: newOutlet(p.peer.Addr()), client: newOutlet(p.peer.Addr())}
	for l, flag := range p.byFlag {
		if flag == "listen-http" {
			o.http = newOutlet(l.Addr())
		}
	}
	p.outlets.Store(o)
	return o
}

// closeOutlets passes on no further connections.
func (p *ports) closeOutlets() {
	o := p.outlets.Swap(nil)
	for _, l := range []*outlet{o.peer, o.client, o.http} {
		if l != nil {
			l.refuse()
		}
	}
}

// An outlet is a listener for connections that a port has accepted.
type outlet struct {
	addr            net.Addr
	conns           chan net.Conn
	refused, closed chan struct{}
	refuse, close   func()
}

func newOutlet(addr net.Addr) *outlet {
	o := &outlet{addr: addr, conns: make(chan net.Conn), refused: make(chan struct{}), closed: make(chan struct{})}
	o.refuse, o.close = sync.OnceFunc(func() { close(o.refused) }), sync.OnceFunc(func() { close(o.closed) })
	return o
}

// pass gives a connection to Accept, or closes it.
func (o *outlet) pass(conn net.Conn) {
	select {
	case o.conns <- conn:
	case <-o.refused:
		_ = conn.Close() // the other side dials again
	}
}

// Accept implements net.Listener.
func (o *outlet) Accept() (net.Conn, error) {
	select {
	case conn := <-o.conns:
		return conn, nil
	case <-o.closed:
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener.
func (o *outlet) Addr() net.Addr { return o.addr }

// Close implements net.Listener.
func (o *outlet) Close() error {
	o.refuse()
	o.close()
	return nil
}
