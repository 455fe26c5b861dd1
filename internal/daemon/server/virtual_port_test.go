package server

import (
	"net"
	"time"
)

// A virtualPort accepts connections for a server in virtual time. net/http ends its reads with a
// deadline in the past, for which bufconn starts a timer that is already due. If data end the read
// first, that timer can fire after the deadline was removed, and then every later read times out.
type virtualPort struct{ net.Listener }

func (p virtualPort) Accept() (net.Conn, error) {
	c, err := p.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return virtualConn{c}, nil
}

type virtualConn struct{ net.Conn }

func (c virtualConn) SetDeadline(t time.Time) error      { return c.Conn.SetDeadline(notDue(t)) }
func (c virtualConn) SetReadDeadline(t time.Time) error  { return c.Conn.SetReadDeadline(notDue(t)) }
func (c virtualConn) SetWriteDeadline(t time.Time) error { return c.Conn.SetWriteDeadline(notDue(t)) }

func notDue(deadline time.Time) time.Time {
	if next := time.Now().Add(time.Nanosecond); !deadline.IsZero() && deadline.Before(next) {
		return next
	}
	return deadline
}
