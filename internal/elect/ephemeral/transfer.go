package ephemeral

import (
	"context"
	"time"

	"veche/host"
	"veche/internal/rules/election"
)

// Leadership implements steward.Leader.
func (n *Node) Leadership() election.Leadership {
	if server := n.serving.Load(); server != nil {
		return server.Leadership()
	}
	return election.Leadership{}
}

// TransferLeadership implements steward.Leader.
func (n *Node) TransferLeadership(ctx context.Context, to uint64, ttl time.Duration) error {
	if server := n.serving.Load(); server != nil {
		return server.TransferLeadership(ctx, to, ttl)
	}
	return host.ErrStopped
}
