package api

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"

	"veche/internal/sys/network"
	"veche/internal/sys/secure"
	"veche/raft"
)

// peerPrefix begins an address of a peer port.
const peerPrefix = "peer port "

// AtPeerPort returns the address by which NewRequest reaches a member at its peer address. Only
// members may connect there, so these requests need no client certificate and no password.
func AtPeerPort(address string) string { return peerPrefix + address }

// AddressOf returns where other members ask m: at its peer port if they can dial such ports and m
// is known to answer there, else at its client address.
func AddressOf(m *raft.Member, peers PeerDialer) string {
	if peers != nil && m.Level >= raft.LevelFloor && m.PeerAddr != "" {
		return AtPeerPort(m.PeerAddr)
	}
	return m.ClientAddr
}

// A PeerDialer connects to the requests of a member's peer port.
type PeerDialer = func(ctx context.Context, address string) (net.Conn, error)

type peerDialerKey struct{}

// WithPeerDialer returns a context whose requests may go to peer ports.
func WithPeerDialer(ctx context.Context, dial PeerDialer) context.Context {
	return context.WithValue(ctx, peerDialerKey{}, dial)
}

// encodedSuffix ends a host that stands for an address in hex. Package http keeps connections by
// host, and an address may be a list or a path.
const encodedSuffix = ".address.invalid"

// NewRequest returns a request for MemberTransport to the member at an address.
func NewRequest(ctx context.Context, method, address, path string, body io.Reader) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+hex.EncodeToString([]byte(address))+encodedSuffix+path, body)
	if err == nil {
		r.Host = "localhost" // a member refuses names that it does not know itself by, because of browsers
		if u := UserOf(ctx); u != nil && !strings.HasPrefix(address, peerPrefix) {
			r.Header.Set("Authorization", u.authorization()) // unlike a login, this needs no leader
		}
	}
	return r, err
}

// MemberTransport returns a transport for requests to members, with keys for their client ports. It
// uses no proxy from the environment: the addresses are in the cluster.
func MemberTransport(keys *secure.Keys) *http.Transport {
	dial := keys.URLDialer(network.Dial, "http/1.1")
	return &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		if encoded, ok := strings.CutSuffix(address, encodedSuffix+":80"); ok {
			decoded, _ := hex.DecodeString(encoded) // by NewRequest
			address = string(decoded)
		}
		address, atPeerPort := strings.CutPrefix(address, peerPrefix)
		if !atPeerPort {
			return dial(ctx, network, address)
		}
		if dialPeer, _ := ctx.Value(peerDialerKey{}).(PeerDialer); dialPeer != nil {
			return dialPeer(ctx, address)
		}
		return nil, errors.New("only a server can connect to a peer port")
	}}
}
