package listen

import (
	"context"
	"net"
	"net/http"

	"veche/internal/auth"
	"veche/internal/endpoint"
	"veche/secure"
)

// NewPeerHTTP returns an HTTP server for the requests that arrive at the peer port, through an
// endpoint.Handover. A caller there could take part in Raft, so it has a member's rights.
func (g *Guard) NewPeerHTTP(h http.Handler) *http.Server {
	s := g.NewHTTP(h)
	s.WriteTimeout, s.IdleTimeout = peerWriteMax, PeerIdleMax // these connections are of no Mux
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		from := &auth.Caller{Identity: secure.Identity{Role: secure.Member}, Addr: c.RemoteAddr()}
		if lent, ok := c.(*endpoint.Lent); ok {
			from.Name = lent.From
			if secured, ok := lent.Conn.(*secure.Conn); ok && g.Keys.HasRoles() {
				from.Identity = secured.Identity()
			}
		}
		return auth.NewContext(ctx, from)
	}
	return s
}
