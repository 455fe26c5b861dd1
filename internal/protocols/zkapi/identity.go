package zkapi

import (
	"crypto/rand"
	"net/netip"

	"veche/internal/protocols/zkauth"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
	"veche/internal/sys/secure"
	"veche/raft"
)

// Digest returns the identity NAME:HASH of the credentials NAME:PASSWORD.
func Digest(credentials string) string { return zkauth.Digest(credentials) }

// identify gives a connection the identities of its address and its certificate, and reports whether it goes on.
func (c *conn) identify() bool {
	c.login = zkauth.Login{Rules: &c.cfg.Logins, ReadOnly: c.socket.From.Role == secure.Reader}
	if at, err := netip.ParseAddrPort(c.socket.From.Addr.String()); err == nil { // a unix socket has none
		c.login.Who = []zkwire.Identity{{Scheme: znode.SchemeIP, ID: at.Addr().Unmap().WithZone("").String()}}
	}
	if secured, ok := c.socket.Conn.(*secure.Conn); ok && secured.ClientCertificate() != nil {
		if err := c.login.Certify(secured.ClientCertificate().RawSubject); err != nil {
			c.logRefusal(err.Error())
			return false
		}
	}
	return true
}

// screen answers a login, and a request that this client may not make. It returns nil for any other request.
// more is false if the connection ends with the reply.
func (c *conn) screen(q *zkwire.Request) (reply []byte, more bool) {
	var w zkwire.Writer
	switch code := c.login.Refusal(q.Op); {
	case code == zkwire.AuthRequired:
		c.logRefusal("it has proved no identity, which --zookeeper-require-auth asks for")
		// kazoo 2.8 hangs on this code, unless it comes as the reply to a login. Java's client ignores it there.
		if q.Op != zkwire.OpPing {
			w.Reply(zkwire.AuthXid, 0, code)
		}
		w.Reply(q.Xid, 0, code)
		return w.Bytes, false
	case code != zkwire.OK:
		c.logRefusal("it writes with the certificate of a reader")
		w.Reply(q.Xid, 0, code)
		return w.Bytes, true
	case q.Op == zkwire.OpAuth || q.Op == zkwire.OpSASL:
		return c.logIn(q)
	}
	return nil, true
}

// logIn answers an OpAuth or an OpSASL.
func (c *conn) logIn(q *zkwire.Request) (reply []byte, ok bool) {
	var token []byte
	var user string
	var err error
	if q.Op == zkwire.OpSASL {
		token, user, err = c.login.SASL(q.Data, rand.Text())
	} else {
		err = c.login.Auth(q.Path, q.Data)
	}
	code := zkwire.AuthFailed
	switch {
	case err == nil:
		code = zkwire.OK
		c.hub.Identify(&c.client, c.login.Who)
	case user != "":
		c.logRefusal(err.Error(), "user", user)
	default:
		c.logRefusal(err.Error())
	}
	var w zkwire.Writer
	at := w.Begin(q.Xid, 0, code)
	if q.Op == zkwire.OpSASL {
		w.Buffer(token) // also after an error, or Java's client would try again for ever
	}
	w.End(at)
	return w.Bytes, err == nil
}

// refusesIPv6 reports whether some requests have an ACL for IPv6 that a member could not read.
func (c *conn) refusesIPv6(requests []zkwire.Request) bool {
	if !znode.NameIPv6(requests) {
		return false
	}
	config := c.cfg.Service.State().Config
	older := config.Below(raft.LevelProgress)
	if config.Allows(raft.LevelProgress) || len(older) == 0 {
		return false
	}
	c.warn("ACLs for IPv6 are refused until all members are upgraded", "client", c.socket.From.Addr, "upgrade", older[0].Name)
	return true
}

func (c *conn) logRefusal(why string, args ...any) {
	c.warn("a ZooKeeper client is refused: "+why, append(args, "client", c.socket.From.Addr)...)
}
