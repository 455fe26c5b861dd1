package diskless

import (
	"slices"

	"veche/raft"
)

// A Purpose is why a candidate asks others.
type Purpose uint8

// The purposes.
const (
	Follow Purpose = iota // ask the leader, which may wait for Hold
	Call                  // as the leader, ask new candidates
	Search                // ask a few candidates for a leader
)

// A Query is whom a candidate asks next. It passes each answer to its Source as it arrives, and then all together.
type Query struct {
	Purpose Purpose
	To      []string
}

// A Stamp changes when a Query is outdated, and when answers that wait must be sent.
type Stamp struct {
	Leader      string
	leads       bool
	cluster     raft.ClusterID
	term        raft.Term
	index       raft.Index
	id          CandidateID
	desiredRole DesiredRole
	able        bool
	news        News
}

// Outdated reports whether a Query that began at s is to be given up at a later Stamp.
func (s Stamp) Outdated(p Purpose, later Stamp) bool {
	if p == Call { // a candidate that it cannot reach makes the leader change the members, before the Call has failed
		return !later.leads
	}
	return later != s
}

// Stamp returns the present Stamp.
func (n *Node) Stamp(now Time) Stamp {
	return Stamp{
		n.leader, n.Leads(), n.view.Cluster, n.view.Term, n.view.Index, n.ID, n.DesiredRole,
		n.able(now), n.source.News(),
	}
}

// NextQuery returns whom the candidate's own View suggests to ask. The Source adds what its evidence suggests.
func (n *Node) NextQuery() Query {
	switch {
	case n.Leads():
		return Query{Purpose: Call, To: n.PeerTable.newcomers()}
	case n.leader != "" && n.leader != n.Addr:
		return Query{Purpose: Follow, To: []string{n.leader}}
	}
	n.leader = ""
	var to []string
	for _, m := range n.view.Config.Members { // the learners may have replaced all voters
		if m.PeerAddr != n.left {
			to = append(to, m.PeerAddr)
		}
	}
	return Query{Purpose: Search, To: n.Others(to)}
}

// Others returns the addresses of some lists in order, each once, and without this candidate's.
func (n *Node) Others(lists ...[]string) []string {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(addr string) bool { return addr == n.Addr })
}

// Finish records the replies to a Query, unless it was outdated.
func (n *Node) Finish(e Query, replies []Reply) {
	switch e.Purpose {
	case Follow:
		n.unreached = replies[0].Status.Unreached
		n.settled = n.settled && (n.unreached == "" || n.Seat != nil)              // the next leader must try too
		if r := replies[0]; n.leader == r.Addr && !r.Status.Leads && !n.followed { // otherwise it is asked again
			n.leader, n.Trouble = "", Silence(replies)
			if r.Status.ID != 0 && r.Status.Voters == nil {
				n.left = r.Addr
			}
		}
	case Search:
		n.Trouble = Silence(replies)
	case Call:
		for _, r := range replies {
			if n.PeerTable.called(r); r.Foreign || r.Distrusted {
				n.record(r.Addr, LastSeen{DesiredRole: Leave, At: n.Heard}) // it has no use for this cluster
			}
		}
	}
	n.followed = false // a member that has stopped is not observed
}
