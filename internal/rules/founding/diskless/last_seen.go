package diskless

import (
	"cmp"
	"maps"
)

// A LastSeen is the latest that is known of the candidate at an address. Unlike a report, it outlasts the leader's
// term, and a leader passes it on to the members. So the last voter knows who has left.
type LastSeen struct {
	ID          CandidateID `json:"Badge"`
	DesiredRole DesiredRole `json:"Wish"`
	Client      bool        `json:",omitempty"` // it has no address, so it cannot vote
	At          Time        // in a Status, it counts from when that was made
}

// meet records the sender of a Status, and those that the sender has seen. A mistake costs only a wait.
func (n *Node) meet(now Time, c *Status) {
	s := LastSeen{ID: c.ID, DesiredRole: c.DesiredRole, Client: c.Addr == "", At: now}
	if n.Shares(&c.View) {
		for addr, other := range c.LastSeen {
			other.At += now
			n.record(addr, other)
		}
	} else if c.Live {
		s.DesiredRole, s.ID = Leave, 0 // it has no use for this cluster
	}
	if c.Addr != "" {
		delete(n.LastSeen, unaddressed+c.Name)
	}
	if c.ID != n.ID && n.record(cmp.Or(c.Addr, unaddressed+c.Name), s) {
		n.forget(now)
	}
}

// unaddressed and a name stand for the address of a candidate that has none.
const unaddressed = "?"

// record keeps the later of two LastSeen, and reports whether the address is new.
func (n *Node) record(addr string, s LastSeen) bool {
	old, known := n.LastSeen[addr]
	switch {
	case addr == n.Addr:
		return false
	case known && old.ID == s.ID: // Statuses may overtake each other
		s.DesiredRole, s.At = max(s.DesiredRole, old.DesiredRole), max(s.At, old.At)
	case known && old.At > s.At:
		return false
	}
	n.LastSeen[addr] = s
	return !known
}

// forget drops the LastSeen of silent candidates.
func (n *Node) forget(now Time) {
	maps.DeleteFunc(n.LastSeen, func(_ string, s LastSeen) bool { return now-s.At > ContactMax })
}

// told returns the LastSeen for a Status.
func (n *Node) told(now Time) map[string]LastSeen {
	all := make(map[string]LastSeen, len(n.LastSeen))
	for addr, s := range n.LastSeen {
		s.At -= now
		all[addr] = s
	}
	return all
}

// sees reports whether another candidate of some kind has been present a moment ago.
func (n *Node) sees(now Time, kind func(LastSeen) bool) bool {
	for _, s := range n.LastSeen {
		if now-s.At <= ContactMax && kind(s) {
			return true
		}
	}
	return false
}
