package listen

import (
	"context"
	"net"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/service/api"
	"veche/internal/service/auth"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/secure"
)

// NewPeerHTTP returns an HTTP server for the requests that arrive at the peer port, through an
// endpoint.Handover. A request there has a member's rights, unless permit, which may be nil, refuses it.
func (g *Guard) NewPeerHTTP(h http.Handler, permit func(net.Conn, *http.Request) error) *http.Server {
	if permit != nil {
		h = g.permitted(h, permit)
	}
	s := g.NewHTTP(h)
	s.WriteTimeout, s.IdleTimeout = peerWriteMax, PeerIdleMax // these connections are of no Mux
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		from := &auth.Caller{Identity: secure.Identity{Role: secure.Member}, Addr: c.RemoteAddr()}
		if lent, ok := c.(*endpoint.Lent); ok {
			from.Name, c = lent.From, lent.Conn
			if secured, ok := lent.Conn.(*secure.Conn); ok && g.Keys.HasRoles() {
				from.Identity = secured.Identity()
			}
		}
		return auth.NewContext(context.WithValue(ctx, peerConnKey{}, c), from)
	}
	return s
}

type peerConnKey struct{}

// permitted returns a handler that passes on the requests that permit accepts, and audits the others.
func (g *Guard) permitted(h http.Handler, permit func(net.Conn, *http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := r.Context().Value(peerConnKey{}).(net.Conn)
		err := permit(conn, r)
		if err == nil {
			h.ServeHTTP(w, r)
			return
		}
		from := &auth.Caller{Addr: conn.RemoteAddr()}
		if secured, ok := conn.(*secure.Conn); ok {
			from.CommonName, _ = secured.CommonName()
		}
		refusal := status.New(codes.PermissionDenied, "veche: "+err.Error())
		_ = g.Gate.Refuse(from, "a request at the peer port", refusal.Err()) // it returns its argument
		api.WriteJSON(w, http.StatusForbidden, api.NewErrorBody(uint32(refusal.Code()), refusal.Message()))
	})
}
