package voter

import (
	"context"
	"net"
	"strings"

	"veche/internal/service/api"
)

// Addresses returns the peer ports of the other members. With Dial it implements lifelane.Servers.
func (e *Embedded) Addresses() (addresses []string) {
	m := e.member.Load()
	for _, other := range m.Host.Status().Config.Members {
		if other.ID != m.Self && other.PeerAddr != "" {
			addresses = append(addresses, api.AtPeerPort(other.PeerAddr))
		}
	}
	return addresses
}

// Dial connects to the requests at one of Addresses.
func (e *Embedded) Dial(ctx context.Context, address string) (net.Conn, error) {
	return e.member.Load().Guard.Dial(ctx, strings.TrimPrefix(address, api.AtPeerPort("")))
}
