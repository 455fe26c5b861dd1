package daemon

import (
	"net"
	"time"

	"veche/internal/sys/endpoint"
	"veche/internal/sys/secure"
	"veche/raft"
	"veche/wal"
)

// An Assignment has the identity, ports and keys of a server that neither joins a cluster nor opens ports by itself.
// Its data directory need not survive a crash.
type Assignment struct {
	ID      raft.NodeID
	Cluster raft.ClusterID // zero for a founder
	Config  raft.Configuration
	Addr    string // for peers and clients
	Keys    *secure.Keys
	// The server closes these listeners. HTTP may be nil.
	Peer, Client, HTTP net.Listener
	// PairTimeout is for how long the leader of two voters goes on without an answer from the other.
	PairTimeout time.Duration
}

func (a *Assignment) listeners() listeners {
	shown := map[string]string{"listen-peer": a.Addr, "listen-client": a.Addr}
	if a.HTTP != nil {
		shown["listen-http"] = a.HTTP.Addr().String()
	}
	return listeners{
		peer: a.Peer, client: a.Client, http: a.HTTP, requests: endpoint.NewHandover(a.Peer.Addr()), shown: shown,
	}
}

// assignedOrigin is whoAmI for a server with an Assignment.
func (c *Setup) assignedOrigin(known bool) *Origin {
	a := c.Assigned
	id := wal.Identity{Member: a.ID, Name: c.Name, Token: c.ClusterToken}
	return &Origin{id: id, known: known, initial: a.Config.Clone(), cluster: a.Cluster}
}

// pairPatience returns raft.Config.PairPatience.
func (c *Setup) pairPatience() raft.Duration {
	if c.Assigned == nil {
		return 0
	}
	return raft.Duration(c.Assigned.PairTimeout)
}
