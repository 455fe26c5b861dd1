package diskless

import (
	"cmp"
	"maps"
)

// A Sighting is the latest that is known of the candidate at an address. Unlike a report, it outlasts the leader's
// term, and a leader passes it on to the members. So the last voter knows who has left.
type Sighting struct {
	ID     CandidateID `json:"Badge"`
	Wish   Wish
	Client bool `json:",omitempty"` // it has no address, so it cannot vote
	At     Time // in a Status, it counts from when that was made
}

// meet records the sender of a Status, and those that the sender has seen. A mistake costs only a wait.
func (n *Node) meet(now Time, c *Status) {
	s := Sighting{ID: c.ID, Wish: c.Wish, Client: c.Addr == "", At: now}
	if n.Shares(&c.View) {
		for addr, other := range c.Sightings {
			other.At += now
			n.record(addr, other)
		}
	} else if c.Live {
		s.Wish, s.ID = Leave, 0 // it has no use for this cluster
	}
	if c.Addr != "" {
		delete(n.Sightings, unaddressed+c.Name)
	}
	if c.ID != n.ID && n.record(cmp.Or(c.Addr, unaddressed+c.Name), s) {
		n.forget(now)
	}
}

// unaddressed and a name stand for the address of a candidate that has none.
const unaddressed = "?"

// record keeps the later of two Sightings, and reports whether the address is new.
func (n *Node) record(addr string, s Sighting) bool {
	old, known := n.Sightings[addr]
	switch {
	case addr == n.Addr:
		return false
	case known && old.ID == s.ID: // Statuses may overtake each other
		s.Wish, s.At = max(s.Wish, old.Wish), max(s.At, old.At)
	case known && old.At > s.At:
		return false
	}
	n.Sightings[addr] = s
	return !known
}

// forget drops the Sightings of silent candidates.
func (n *Node) forget(now Time) {
	maps.DeleteFunc(n.Sightings, func(_ string, s Sighting) bool { return now-s.At > ContactMax })
}

// told returns the Sightings for a Status.
func (n *Node) told(now Time) map[string]Sighting {
	all := make(map[string]Sighting, len(n.Sightings))
	for addr, s := range n.Sightings {
		s.At -= now
		all[addr] = s
	}
	return all
}

// sees reports whether another candidate of some kind has been present a moment ago.
func (n *Node) sees(now Time, kind func(Sighting) bool) bool {
	for _, s := range n.Sightings {
		if now-s.At <= ContactMax && kind(s) {
			return true
		}
	}
	return false
}
