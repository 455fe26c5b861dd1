package witness

import (
	"slices"

	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// An Entry is what a leader does next. It writes the Roster unless that is nil.
// If that succeeds, it proposes the Changes.
type Entry struct {
	Roster  *roster.Roster
	Changes []raft.Change
}

// Entry returns what is to be done. A majority must have confirmed the leader of a term since the latest Read.
func (n *Node) Entry(now Time, confirmed raft.Term) Entry {
	c, changes, ok := n.toRecord(now)
	if n.Member.Term != confirmed {
		return Entry{}
	}
	renews := n.renewalDue(now)
	if !ok {
		if r, own := n.read.Renew(&n.known, !n.Member.Opened); own && renews {
			return Entry{Roster: &r}
		}
		return Entry{}
	}
	// A write comes before each change. An earlier one with a lower timeout may be under way.
	if n.read.Records(c) && !renews && changes == nil {
		n.grants = n.read.TTL // the answer to that write may have been lost
		return Entry{}
	}
	if r, ok := n.read.Record(&n.known, c); ok {
		return Entry{&r, changes}
	}
	return Entry{}
}

// unrecorded reports whether the candidate leads, and has an Entry to make.
func (n *Node) unrecorded(now Time) bool {
	c, changes, ok := n.toRecord(now)
	if !n.mayRenew(now) {
		return false
	}
	return ok && (changes != nil || !n.read.Records(c) || n.grants < n.read.TTL)
}

// toRecord returns what a leader has to record for its next change of members, or false while a change is under way.
func (n *Node) toRecord(now Time) (c roster.Cluster, changes []raft.Change, ok bool) {
	m := &n.Member
	if !n.Leads() || m.ConfigIndex > m.Commit || len(m.Config.Outgoing) > 0 {
		return c, nil, false
	}
	c = roster.Cluster{Term: m.Term, Voters: n.votersOf(&m.Config), TTL: n.wants, Revision: m.Revision}
	changes = n.Upkeep(now)
	c.Timeout, c.Holder, c.Uncovered = n.timeoutOf(&m.Config), n.own.Instance.Name, now >= n.CoveredUntil()
	if changes == nil {
		return c, nil, true
	}
	next, err := m.Config.With(changes)
	if err != nil {
		return c, nil, true
	}
	if c.Timeout = n.timeoutOf(&m.Config, &next); !slices.Equal(next.Voters, m.Config.Voters) {
		c.Next = n.votersOf(&next)
	}
	unplaced := func(v roster.Voter) bool { return v.Instance.UID == "" && !slices.Contains(m.Config.Voters, v.ID) }
	if slices.ContainsFunc(c.Next, unplaced) {
		c.Next, changes = nil, nil // the learner is about to report
	}
	return c, changes, true
}

// votersOf returns the voters of a configuration, with their pods as far as those are known.
func (n *Node) votersOf(c *raft.Configuration) (voters []roster.Voter) {
	recorded := n.known.All()
	for _, id := range c.Voters {
		v := roster.Voter{ID: id, Addr: diskless.AddressOf(c, id), Instance: n.pods[id]}
		if at := slices.IndexFunc(recorded, func(r roster.Voter) bool { return r.ID == id }); id == n.Member.Self {
			v.Instance = n.own.Instance
		} else if at >= 0 && v.Instance.UID == "" {
			v.Instance = recorded[at].Instance
		}
		voters = append(voters, v)
	}
	return voters
}

// timeoutOf returns the longest timeout of the members of some configurations.
// The Roster has covered each member since before it was added, so it stands in for one that is silent.
func (n *Node) timeoutOf(configs ...*raft.Configuration) Time {
	longest := n.own.Timeout
	for _, c := range configs {
		for _, m := range c.Members {
			if r := n.PeerTable.Reports[diskless.CandidateID(m.ID)]; r != nil && r.Pod != nil {
				longest = max(longest, r.Pod.Timeout)
			} else if m.ID != n.Member.Self {
				longest = max(longest, n.known.Timeout)
			}
		}
	}
	return longest
}

// Sole returns the id of the candidate's member if the Roster names no other voter, and otherwise 0.
func (n *Node) Sole() raft.NodeID {
	if r := &n.known; n.Seat != nil && len(r.All()) == 1 && r.Voters[0].ID == n.Seat.ID {
		return n.Seat.ID
	}
	return 0
}
