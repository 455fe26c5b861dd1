package endpoint

import (
	"context"
	"net"
	"sync"
)

// A Handover is a listener for connections that another listener has accepted.
type Handover struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// NewHandover returns a Handover for connections that arrive at addr.
func NewHandover(addr net.Addr) *Handover {
	return &Handover{addr: addr, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Serve passes conn to Accept, and returns when it has been closed there, or when ctx ends. The
// caller closes conn then. from names who has connected.
func (h *Handover) Serve(ctx context.Context, conn net.Conn, from string) {
	ctx, done := context.WithCancel(ctx)
	defer done()
	select {
	case h.conns <- &Lent{conn, from, done}:
		<-ctx.Done()
	case <-h.closed:
	case <-ctx.Done():
	}
}

// Accept returns the next connection, which is a *Lent.
func (h *Handover) Accept() (net.Conn, error) {
	select {
	case conn := <-h.conns:
		return conn, nil
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

// Addr returns the address at which the connections arrive.
func (h *Handover) Addr() net.Addr { return h.addr }

// Close ends Accept.
func (h *Handover) Close() error {
	h.once.Do(func() { close(h.closed) })
	return nil
}

// Lent is a connection of a Handover.
type Lent struct {
	net.Conn
	From string // the name of the member at the other end; empty if it is not known
	done func()
}

// Close closes the connection, and ends its call of Serve.
func (c *Lent) Close() error {
	defer c.done()
	return c.Conn.Close()
}
