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

	"veche/internal/daemon/cli"
	"veche/internal/daemon/config"
	"veche/internal/elect/voter"
	"veche/internal/sys/endpoint"
	"veche/transport"
)

// ports are the listeners of a candidate.
type ports struct {
	peer    net.Listener
	all     map[net.Listener]config.Port // with peer
	outlets atomic.Pointer[outlets]      // nil while no server runs
}

// outlets are the listeners of a server. They accept what the ports pass on.
type outlets struct {
	peer, client *outlet
	http         map[net.Listener]*outlet // by the port
}

// listen opens the ports.
func listen(ctx context.Context, c *config.Config, log *slog.Logger) (*ports, error) {
	all, err := c.Ports()
	if err != nil {
		return nil, err
	}
	p, began := &ports{all: map[net.Listener]config.Port{}}, time.Now()
	for _, port := range all {
		l, err := c.Platform.Listen(port.Addr, transport.Listen)
		if errors.Is(err, syscall.EADDRINUSE) {
			log.Info("waiting for the previous process to leave the port", "err", err, "limit", predecessorMax)
		}
		for errors.Is(err, syscall.EADDRINUSE) && time.Since(began) < predecessorMax && ctx.Err() == nil {
			time.Sleep(changePause)
			l, err = c.Platform.Listen(port.Addr, transport.Listen)
		}
		if err != nil {
			p.close()
			return nil, cli.Usagef("%s cannot be listened on: %v", port.Text, err)
		}
		if p.all[l] = port; port.Flag == "listen-peer" && p.peer == nil {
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
	for l := range p.all {
		_ = l.Close() // it only ends Accept
	}
}

// openOutlets sets a seat's listeners to new outlets.
func (p *ports) openOutlets(seat *voter.Seat) {
	o := &outlets{peer: newOutlet(p.peer.Addr()), client: newOutlet(p.peer.Addr()), http: map[net.Listener]*outlet{}}
	var http []endpoint.Port
	for l, port := range p.all {
		if port.Flag == "listen-http" {
			o.http[l] = newOutlet(l.Addr())
			http = append(http, endpoint.Port{Listener: o.http[l], Plain: !port.IsTLS()})
		}
	}
	if seat.Peer, seat.Client = o.peer, o.client; http != nil {
		seat.HTTP = endpoint.Join(http...)
	}
	p.outlets.Store(o)
}

// closeOutlets passes on no further connections.
func (p *ports) closeOutlets() {
	o := p.outlets.Swap(nil)
	o.peer.refuse()
	o.client.refuse()
	for _, l := range o.http {
		l.refuse()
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
