package network

import (
	"context"
	"net"
	"time"
)

// A DialFunc makes a connection, as net.Dialer.DialContext does.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

type dialKey struct{}

// WithDial returns a context in which Dial calls dial. So a caller chooses the socket below
// handshakes that other packages make. If dial is nil, it returns ctx.
func WithDial(ctx context.Context, dial DialFunc) context.Context {
	if dial == nil {
		return ctx
	}
	return context.WithValue(ctx, dialKey{}, dial)
}

// Dial connects with the function of WithDial, or in the ordinary way if ctx has none.
func Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return DialOf(ctx)(ctx, network, addr)
}

// DialWithin is Dial with a limit of time.
func DialWithin(ctx context.Context, limit time.Duration, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return Dial(ctx, network, addr)
}

// DialOf returns the function that Dial calls in ctx. It is for gRPC, which dials in a context of its own.
func DialOf(ctx context.Context) DialFunc {
	if dial, ok := ctx.Value(dialKey{}).(DialFunc); ok {
		return dial
	}
	return new(net.Dialer).DialContext
}
