package replica

import (
	"maps"

	"veche/raft"
)

// Members tell the leader how large a state they have room for, along with their digests. The
// leader keeps the reports while it leads, also those of members that have failed since.

// Capacities returns the known capacities by member: that of this one unless it has none, and on
// the leader those that others have reported. The map must not be changed.
func (g *Group) Capacities() map[raft.NodeID]int64 {
	if g.capacities == nil && g.cfg.Capacity > 0 {
		g.capacities = map[raft.NodeID]int64{g.self: g.cfg.Capacity}
	}
	return g.capacities
}

// reportedCapacity returns the capacity to send to the leader, or 0 if its program cannot read one.
func (g *Group) reportedCapacity() int64 {
	if leader, _ := g.config.Member(g.leader); min(leader.Level, g.cfg.Raft.Level) < raft.LevelFloor {
		return 0
	}
	return g.cfg.Capacity
}

// noteCapacity records the report of a member on the leader.
func (g *Group) noteCapacity(id raft.NodeID, bytes int64) {
	if bytes == 0 || g.Capacities()[id] == bytes {
		return
	}
	next := map[raft.NodeID]int64{}
	maps.Copy(next, g.capacities)
	maps.DeleteFunc(next, func(id raft.NodeID, _ int64) bool { return id != g.self && !g.member(id) })
	next[id] = bytes
	g.capacities = next
}

// forgetCapacities forgets the reports of others, which only a leader keeps up to date.
func (g *Group) forgetCapacities() {
	if len(g.capacities) > 1 || g.cfg.Capacity == 0 {
		g.capacities = nil
	}
}
