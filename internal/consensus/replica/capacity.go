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
	g.noteCapacity(g.self, g.capacity())
	return g.capacities
}

// capacity returns the capacity of this member, or 0.
func (g *Group) capacity() int64 {
	if g.cfg.Capacity == nil {
		return 0
	}
	return max(g.cfg.Capacity(), 0)
}

// reportedCapacity returns the capacity to send to the leader, or 0 if its program cannot read one.
func (g *Group) reportedCapacity() int64 {
	if leader, _ := g.config.Member(g.leader); min(leader.Level, g.cfg.Raft.Level) < raft.LevelFloor {
		return 0
	}
	return g.capacity()
}

// noteCapacity records the capacity of this member or, on the leader, the report of another.
func (g *Group) noteCapacity(id raft.NodeID, bytes int64) {
	if bytes == 0 || g.capacities[id] == bytes {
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
	if len(g.capacities) > 1 || g.capacity() == 0 {
		g.capacities = nil
	}
}
