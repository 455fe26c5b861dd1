package secure

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"slices"

	"veche/internal/sys/endpoint"
)

// URLDialer is Dialer for addresses that are host:port or lists of URLs, which are tried in turn.
// The scheme of a URL decides about TLS. With nil Keys, https trusts the authorities of the system.
func (k *Keys) URLDialer(dial func(ctx context.Context, network, addr string) (net.Conn, error), protocols ...string) func(ctx context.Context, network, addr string) (net.Conn, error) {
	one := func(ctx context.Context, u endpoint.URL) (_ net.Conn, err error) {
		keys := k
		if !k.speaksTLS(u) {
			return dial(ctx, u.Network(), u.Addr)
		}
		if keys == nil {
			if keys, err = OpenFiles(Files{}, nil); err != nil {
				return nil, err
			}
		}
		return keys.Dialer(dial, protocols...)(ctx, u.Network(), u.Addr)
	}
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		urls, err := endpoint.Parse(address)
		if err != nil { // the dialer knows more forms, such as the names of ports
			return one(ctx, endpoint.URL{Addr: address})
		}
		if secured := slices.DeleteFunc(slices.Clone(urls), func(u endpoint.URL) bool { return !k.speaksTLS(u) }); k != nil && len(secured) > 0 {
			urls = secured // who has keys does not fall back to plain text
		}
		return endpoint.Dial(ctx, urls, one)
	}
}

// speaksTLS reports whether a connection to u has TLS.
func (k *Keys) speaksTLS(u endpoint.URL) bool {
	if u.Scheme == "" {
		return k != nil && (k.files == nil || k.files.Use == ForCommand)
	}
	return u.IsTLS()
}

// Dialer returns a function that connects to members of this cluster by dial. protocols are
// those of the connection, for a port of clients: h2 or http/1.1.
func (k *Keys) Dialer(dial func(ctx context.Context, network, addr string) (net.Conn, error), protocols ...string) func(ctx context.Context, network, addr string) (net.Conn, error) {
	if k == nil {
		return dial
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		var host string
		if k.files != nil && network != "unix" {
			if host, _, _ = net.SplitHostPort(addr); host == "" {
				return nil, fmt.Errorf("the address %q has no host to compare with a certificate", clean(addr))
			}
		}
		raw, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return k.connTo(host, raw, x509.ExtKeyUsageServerAuth, Member, protocols), nil
	}
}
