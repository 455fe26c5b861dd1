package ephemeral

import (
	"context"
	"time"

	"veche/host"
	"veche/internal/rules/election"
)

// Reign implements steward.Leader.
func (n *Node) Reign() election.Reign {
	if server := n.serving.Load(); server != nil {
		return server.Reign()
	}
	return election.Reign{}
}

// StepAside implements steward.Leader.
func (n *Node) StepAside(ctx context.Context, to uint64, ttl time.Duration) error {
	if server := n.serving.Load(); server != nil {
		return server.StepAside(ctx, to, ttl)
	}
	return host.ErrStopped
}
