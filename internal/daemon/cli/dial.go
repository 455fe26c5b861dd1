package cli

import (
	"context"
	"fmt"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"veche/internal/service/api"
	"veche/internal/sys/endpoint"
	"veche/internal/sys/network"
	"veche/internal/sys/secure"
)

const (
	maxReadBytes = 64 << 20             // one page of large values
	redialMin    = 5 * time.Millisecond // a server that was killed is back soon
	redialMax    = 50 * time.Millisecond
)

// Dial prepares a connection to a member's client address, with the network, keys and user of ctx;
// none is made before it is needed.
func Dial(ctx context.Context, address string) (*grpc.ClientConn, error) {
	return DialBy(address, secure.FromContext(ctx).URLDialer(network.DialOf(ctx), "h2"), Login(ctx)...)
}

// DialBy is Dial with a function that makes the connections, with TLS if there is any. Options
// replace the usual ones.
func DialBy(address string, dial func(ctx context.Context, network, addr string) (net.Conn, error), options ...grpc.DialOption) (*grpc.ClientConn, error) {
	conn, err := grpc.NewClient("passthrough:///"+authority(address), append([]grpc.DialOption{
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return dial(ctx, "tcp", address) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // dial does it
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: redialMin, Multiplier: 1.5, Jitter: 0.2, MaxDelay: redialMax},
			MinConnectTimeout: 2 * time.Second, // three round trips across the world
		}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxReadBytes)),
	}, options...)...)
	if err != nil {
		return nil, fmt.Errorf("prepare a connection to %s: %w", address, err)
	}
	return conn, nil
}

// Lasting returns the options of a connection that mostly carries renewals, with the login of ctx. Its windows are
// fixed, since gRPC would otherwise follow each answer with a ping to measure the link.
func Lasting(ctx context.Context) []grpc.DialOption {
	const windowBytes = 4 << 20 // 20 MiB a second across the world
	return append(Login(ctx), grpc.WithStaticStreamWindowSize(windowBytes), grpc.WithStaticConnWindowSize(windowBytes),
		grpc.WithUserAgent(api.StewardAgent))
}

// authority returns the host and port that requests to an address name.
func authority(address string) string {
	if urls, err := endpoint.Parse(address); err == nil && !urls[0].IsSocket() {
		return urls[0].Addr
	}
	return "localhost"
}
