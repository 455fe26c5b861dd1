package zkapi

import (
	"time"

	"veche/internal/protocols/zkconn"
	"veche/internal/service/listen"
	"veche/internal/state/store"
	"veche/internal/state/zkwire"
)

// awaitLogin serves a new client that must log in, until it has. It returns the reply to that login, which the caller sends once the
// session is open.
//
// Clients log in only after their hello is answered. So that a stranger cannot fill the log and the store with sessions, the answer names
// a session that does not exist yet. Until then the connection has no more memory than one that has just come, and gives way to others.
func (c *conn) awaitLogin(hello zkwire.Hello, timeout time.Duration) (reply []byte, ok bool) {
	ctx, cancel := c.timeout(zkconn.Time(timeout))
	defer cancel()
	if err := c.cfg.Service.Read(ctx, false, func(*store.Store) error { return nil }); err != nil { // the client tries another member
		c.explain(c.socket.From.Addr, err)
		return nil, false
	}
	limit := time.AfterFunc(min(timeout, listen.HandshakeMax), func() {
		c.logRefusal("it has not logged in in time")
		c.close()
	})
	defer limit.Stop()
	var w zkwire.Writer
	w.Hello(hello, false)
	for reply = w.Bytes; c.login.Due(); {
		if _, err := c.socket.Write(reply); err != nil {
			return nil, false
		}
		q, arrived := c.in.small()
		if !arrived {
			return nil, false
		}
		if reply, ok = c.screen(&q); !ok {
			c.sayLast(reply)
			return nil, false
		}
	}
	return reply, true
}
