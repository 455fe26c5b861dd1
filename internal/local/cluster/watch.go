package cluster

import (
	"context"
	"fmt"
	"time"

	"veche/internal/daemon/cli/view"
)

// Views asks all nodes for their status, all at once.
func (c *Cluster) Views(ctx context.Context) []view.Member {
	views := view.FetchAll(c.Context(ctx), c.Endpoints(), sampleMax)
	for i, n := range c.Nodes {
		if !c.Up(i) {
			views[i] = view.Member{Endpoint: n.Client, Err: "down"}
		}
		views[i].Name = n.Name
	}
	return views
}

// Await waits until ok accepts the views, and returns them.
func (c *Cluster) Await(ctx context.Context, what string, ok func([]view.Member) bool) ([]view.Member, error) {
	for {
		v := c.Views(ctx)
		if ok(v) {
			return v, nil
		}
		select {
		case <-ctx.Done():
			return v, fmt.Errorf("waited in vain until %s", what)
		case <-time.After(sampleEvery):
		}
	}
}

// AwaitLeader waits until a majority agrees on a confirmed leader, and returns its position
// and status.
func (c *Cluster) AwaitLeader(ctx context.Context) (leader int, v view.Member, err error) {
	views, err := c.Await(ctx, "a majority agrees on a leader", func(v []view.Member) bool {
		return view.AgreedLeader(v, c.Majority()) >= 0
	})
	if err != nil {
		return -1, view.Member{}, err
	}
	leader = view.AgreedLeader(views, c.Majority())
	return leader, views[leader], nil
}

// AwaitAll waits until every node follows one confirmed leader and has applied
// what that one had committed when it was first seen.
func (c *Cluster) AwaitAll(ctx context.Context, what string) ([]view.Member, int, error) {
	var goal uint64
	views, err := c.Await(ctx, what, func(v []view.Member) bool {
		if !view.AllFollow(v) {
			return false
		}
		if goal == 0 {
			goal = v[view.AgreedLeader(v, len(v))].Commit
		}
		for _, m := range v {
			if m.Applied < goal {
				return false
			}
		}
		return true
	})
	return views, view.AgreedLeader(views, len(views)), err
}
