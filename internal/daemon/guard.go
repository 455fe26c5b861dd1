package daemon

import (
	"context"
	"net"
	"slices"

	"veche/host"
	"veche/internal/daemon/config"
	"veche/internal/daemon/peerguard"
	"veche/internal/daemon/server"
	"veche/internal/service"
	"veche/internal/state/store"
	"veche/raft"
	"veche/transport"
)

// newGuard returns the guard of the peer port. It must not be used before the host has its network.
func (m *Member) newGuard(o *Origin, machine *server.Machine) *peerguard.Guard {
	c := m.cfg
	ports, _ := c.Ports() // checked
	status := func() host.Status { return m.dialable.Load().Status() }
	var initial []raft.Member
	if !o.known || o.cluster != (raft.ClusterID{}) { // otherwise the list may name servers that were removed long ago
		initial = o.initial.Members
	}
	var restored []raft.NodeID
	if m.restored != nil {
		list := &m.restored.Offer.Base.Config
		restored = slices.Concat(list.Voters, list.Learners)
	}
	return peerguard.New(peerguard.Config{
		Dir: c.DataDir, Self: m.Self,
		PeerKeys: c.peerKeys, ClientKeys: c.clientKeys, PeerFiles: c.PeerTLS.Files, ClientFiles: c.ClientTLS.Files,
		PlainPort: slices.ContainsFunc(ports, func(p config.Port) bool { return p.Flag == "listen-peer" && !p.IsTLS() }),
		Initial:   initial, Restored: restored, AuthSeen: o.authSeen,
		Status: status,
		Auth:   func() (*store.Auth, context.Context) { return service.FollowAuthOf(machine) },
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return transport.DialRequests(c.Platform.Context(ctx), c.peerKeys, status().Cluster, m.Self, address)
		},
		Log: m.Log,
	})
}
