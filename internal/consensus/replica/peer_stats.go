package replica

import "veche/raft"

// Heard counts the messages received from another member since this process started.
type Heard struct {
	From     raft.NodeID
	At       raft.Time // when the latest was delivered
	Messages uint64    // of any kind
	Appends  uint64    // AppendEntries with entries
	Entries  uint64    // in those
}

// countMessage counts a message for its sender.
func (g *Group) countMessage(m *raft.Message, now raft.Time) {
	h := g.statsOf(m.From)
	h.At = now
	h.Messages++
	if n := len(m.Append.Entries); n > 0 {
		h.Appends++
		h.Entries += uint64(n)
	}
}

// statsOf returns a member's row. If there are too many, a new one replaces that of the
// member that has been silent longest, so that strangers cannot fill the memory.
func (g *Group) statsOf(id raft.NodeID) *Heard {
	oldest := 0
	for k := range g.peerStats {
		if g.peerStats[k].From == id {
			return &g.peerStats[k]
		}
		if g.peerStats[k].At < g.peerStats[oldest].At {
			oldest = k
		}
	}
	if len(g.peerStats) < heardMax {
		g.peerStats = append(g.peerStats, Heard{From: id})
		return &g.peerStats[len(g.peerStats)-1]
	}
	g.peerStats[oldest] = Heard{From: id}
	return &g.peerStats[oldest]
}

// Heard returns the counters of all other members, in no particular order. The slice is
// valid until the next turn.
func (g *Group) Heard() []Heard { return g.peerStats }
