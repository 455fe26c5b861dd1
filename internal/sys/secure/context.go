package secure

import (
	"context"
	"net"
)

type keysOf struct{}

// NewContext returns a context for requests to members, which are made with keys k.
func NewContext(ctx context.Context, k *Keys) context.Context {
	return context.WithValue(ctx, keysOf{}, k)
}

// FromContext returns the keys of a context, or nil.
func FromContext(ctx context.Context) *Keys {
	k, _ := ctx.Value(keysOf{}).(*Keys)
	return k
}

// DialHTTP connects to a member for HTTP, with the keys of ctx. It is for http.Transport, with
// URLs that begin with http://.
func DialHTTP(ctx context.Context, network, addr string) (net.Conn, error) {
	return FromContext(ctx).Dialer((&net.Dialer{}).DialContext, "http/1.1")(ctx, network, addr)
}
