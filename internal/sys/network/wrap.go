package network

import (
	"context"
	"net"
)

// Wrap returns a connection that behaves like conn. That is conn itself, unless it is TCP on Linux.
func Wrap(conn net.Conn) net.Conn {
	if tcp, ok := conn.(*net.TCPConn); ok {
		return wrap(tcp)
	}
	return conn
}

// Unwrap returns the connection that Wrap was given.
func Unwrap(conn net.Conn) net.Conn {
	if c, ok := conn.(interface{ tcp() *net.TCPConn }); ok {
		return c.tcp()
	}
	return conn
}

// WrapListener returns a listener whose connections are wrapped.
func WrapListener(l net.Listener) net.Listener { return listener{l} }

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return Wrap(conn), err
}

// WrapDial returns a DialFunc whose connections are wrapped.
func WrapDial(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		return Wrap(conn), err
	}
}
