package zkapi

import (
	"crypto/sha1" //nolint:gosec // the protocol prescribes it
	"crypto/subtle"
	"encoding/base64"
	"net"
	"net/netip"
	"slices"
	"strings"

	"veche/internal/zkwire"
	"veche/internal/znode"
)

// addressOf returns the identity that a client has by its address. One at a unix socket has none.
func addressOf(client net.Addr) []zkwire.Identity {
	at, err := netip.ParseAddrPort(client.String())
	if err != nil {
		return nil
	}
	return []zkwire.Identity{{Scheme: znode.SchemeIP, ID: at.Addr().Unmap().WithZone("").String()}}
}

// Digest returns the identity NAME:HASH of the credentials NAME:PASSWORD.
func Digest(credentials string) string {
	name, _, _ := strings.Cut(credentials, ":")
	sum := sha1.Sum([]byte(credentials)) //nolint:gosec // as above
	return name + ":" + base64.StdEncoding.EncodeToString(sum[:])
}

// login adds the identity that a request proves, and reports whether its scheme is served. Every password proves some identity.
func (c *conn) login(q *zkwire.Request) bool {
	refuse := func(why string) bool {
		c.warn("a ZooKeeper client is refused: "+why, "client", c.socket.From.Addr)
		return false
	}
	switch {
	case q.Op == zkwire.OpSASL:
		return refuse("it logs in by SASL, and only the scheme digest is served")
	case q.Path == znode.SchemeIP:
		return true
	case q.Path != znode.SchemeDigest:
		return refuse("it logs in by another scheme than digest")
	}
	id, size := zkwire.Identity{Scheme: znode.SchemeDigest, ID: Digest(string(q.Data))}, 0
	if slices.Contains(c.client.Who, id) {
		return true
	}
	for _, other := range c.client.Who {
		size += len(other.ID)
	}
	if size+len(id.ID) > IdentityBytesMax {
		return refuse("its identities exceed 16 KiB")
	}
	if subtle.ConstantTimeCompare([]byte(id.ID), []byte(c.cfg.SuperDigest)) == 1 {
		c.hub.Identify(&c.client, zkwire.Identity{Scheme: znode.SchemeSuper})
	}
	c.hub.Identify(&c.client, id)
	return true
}
