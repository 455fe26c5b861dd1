package network

import (
	"context"
	"net"
)

// A DialFunc makes a connection, as net.Dialer.DialContext does.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

type dialKey struct{}

// WithDial returns a context in which Dial calls dial. So a caller chooses the socket below
// handshakes that other packages make.
func WithDial(ctx context.Context, dial DialFunc) context.Context {
	return context.WithValue(ctx, dialKey{}, dial)
}

// Dial connects with the function of WithDial, or in the ordinary way if ctx has none.
func Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if dial, ok := ctx.Value(dialKey{}).(DialFunc); ok {
		return dial(ctx, network, addr)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}
