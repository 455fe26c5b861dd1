package replica

import (
	"slices"

	"veche/raft"
)

// A host can tell that its state machine hangs; a Group has no view of that. These methods let it
// find a member that does better.

// AskApplied makes a leader ask the other members whether they have applied the committed entry
// at i. The question is a request for the digest at i, which members of all releases answer once
// they have it; they do not look at the leader's own digest.
func (g *Group) AskApplied(i raft.Index, out *Effects) {
	g.sendDigest(&raft.Digest{Index: i, Differences: g.compare.differences}, out)
}

// VoterThatApplied returns a voter that answers this leader and has applied the entry at i, or 0.
func (g *Group) VoterThatApplied(i raft.Index, now raft.Time) raft.NodeID {
	s := g.core.Status()
	for _, p := range s.Peers {
		if g.compare.applied[p.ID] >= i && slices.Contains(s.Config.Voters, p.ID) && !p.Uncounted && now-p.LastContact <= raft.Time(s.ElectionMax) {
			return p.ID
		}
	}
	return 0
}

// noteApplied records on the leader that a member has sent its digest at i.
func (c *comparison) noteApplied(id raft.NodeID, i raft.Index) {
	if c.applied == nil {
		c.applied = map[raft.NodeID]raft.Index{}
	}
	c.applied[id] = i
}

// SnapshotStalled notes that the snapshot being saved makes no progress. Until it is saved, it
// counts as failed, so a leader with a full log hands over. It reports whether that is a change.
func (g *Group) SnapshotStalled() bool {
	t := &g.trigger
	if !t.running || t.failed {
		return false
	}
	t.failed = true
	return true
}
