package veche

import (
	"cmp"
	"fmt"
	"net"
	"sync"

	"veche/transport"
)

// listen returns the listener for the other members. The member's own one listens on addr, unless Config.Listen is set.
func (n *Node) listen(addr string) (net.Listener, error) {
	if l := n.cfg.Listener; l != nil {
		return &givenListener{Listener: l, closed: make(chan struct{})}, n.checkReach(l.Addr())
	}
	l, err := transport.Listen(cmp.Or(n.cfg.Listen, addr))
	if err != nil {
		return nil, err
	}
	if err := n.checkReach(l.Addr()); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// checkReach returns an error if strangers may be able to act as members at an address.
func (n *Node) checkReach(addr net.Addr) error {
	const advice = "set Config.TLS, or Config.Insecure if only members can reach it"
	switch at, tcp := addr.(*net.TCPAddr); {
	case n.keys != nil || n.cfg.Insecure:
	case !tcp:
		return fmt.Errorf("whoever reaches Config.Listener at %v could change all data: %s", addr, advice)
	case !at.IP.IsLoopback():
		return fmt.Errorf("other machines can reach %s, and could change all data: %s", at, advice)
	}
	return nil
}

// givenListener wraps Config.Listener, so that Close ends Accept. Many listeners of a shared port leave it blocked,
// and the member could then never stop.
type givenListener struct {
	net.Listener
	closing sync.Once
	closed  chan struct{}
}

// Accept implements net.Listener. A connection that arrives after Close is closed, and its member dials again.
func (l *givenListener) Accept() (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	accepted := make(chan result)
	go func() {
		conn, err := l.Listener.Accept()
		select {
		case accepted <- result{conn, err}:
		case <-l.closed:
			if err == nil {
				conn.Close()
			}
		}
	}()
	select {
	case r := <-accepted:
		return r.conn, r.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *givenListener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return l.Listener.Close()
}
