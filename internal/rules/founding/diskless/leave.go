package diskless

import (
	"slices"

	"veche/raft"
)

// A Departure is how far the end of a candidate has come.
type Departure struct {
	Told  Time // how long ago it was told to end
	Idle  Time // how long ago its jobs ended, and it began to want to Leave
	Hasty bool // it is to wait no longer than HandoverMax, and only for a successor that can vote now
}

// What a candidate waits for before it ends.
const (
	ForRemoval   = "the cluster to take its vote"
	ForSuccessor = "another candidate to be able to vote"
	ForJobs      = "the jobs of other candidates to end"
	ForNewcomer  = "another candidate to start"
)

// Awaits returns what a candidate that wants to Leave waits for, or "" if it is to end now.
//
// Any member waits HandoverMax for its removal. It waits up to LingerMax if its end would be that of a
// cluster which has a leader, and which another candidate needs. A leader assumes that for HandoverMax after each
// change of members.
func (n *Node) Awaits(now Time, d Departure) string {
	if n.Seat == nil {
		return ""
	}
	recent := now-n.PeerTable.viewed < GatherTime // spares have yet to report, and removed voters to learn of it
	removable := !n.Last() || recent || len(n.spares()) > 0
	need := n.neededFor(now)
	lingers := need != "" && !d.Hasty && n.Led(now) && !n.dispensable(now)
	switch {
	case d.Idle > HandoverMax && (!lingers || d.Told > LingerMax):
		return ""
	case removable:
		return ForRemoval
	case lingers:
		return need
	}
	return ""
}

// Last reports whether the candidate is the only member of a cluster that serves.
func (n *Node) Last() bool { return n.Leads() && len(n.Member.Config.Members) == 1 }

// Removed reports whether the member's removal is committed. It stops by itself a moment later.
func (n *Node) Removed() bool {
	return n.Member.ConfigIndex <= n.Member.Commit && slices.Contains(n.Member.Config.Removed, n.Member.Self)
}

// Strands reports whether the candidate is the last voter, while others want to stay. Its end is then that of their cluster.
func (n *Node) Strands(now Time) bool {
	return n.Leads() && slices.Equal(n.Member.Config.Voters, []raft.NodeID{n.Member.Self}) &&
		n.sees(now, func(s LastSeen) bool { return s.DesiredRole == Stay })
}

// Farewell returns whom a candidate tells that it leaves, so that they neither choose it nor wait for it.
// The leader is first. The other members follow, since any of them may lead by now, or become the last voter.
func (n *Node) Farewell() (to []string) {
	addrs := append([]string{n.leader}, n.view.Voters()...)
	for _, id := range n.view.Config.Learners {
		addrs = append(addrs, AddressOf(&n.view.Config, id))
	}
	for _, addr := range addrs {
		if addr != "" && addr != n.Addr && !slices.Contains(to, addr) {
			to = append(to, addr)
		}
	}
	return to
}

// neededFor returns what the cluster is to be kept for, or "".
func (n *Node) neededFor(now Time) string {
	starts := func(id raft.NodeID) bool { // a candidate sends no Status while it starts its member
		return id != n.Member.Self && n.maySucceed(AddressOf(&n.Member.Config, id))
	}
	for addr, s := range n.LastSeen {
		if now-s.At <= ContactMax && n.maySucceed(addr) {
			return ForSuccessor
		}
	}
	switch {
	case slices.ContainsFunc(n.Member.Config.Learners, starts):
		return ForSuccessor
	case n.sees(now, func(s LastSeen) bool { return s.DesiredRole == Retire }):
		return ForJobs
	case n.source.Expects(now):
		return ForNewcomer
	}
	return ""
}

// maySucceed reports whether nothing is known to keep the candidate at an address from taking a vote.
func (n *Node) maySucceed(addr string) bool {
	s := n.LastSeen[addr]
	return s.DesiredRole == Stay && !s.Client && n.PeerTable.Unreached[addr] == ""
}

// dispensable reports whether the other voters that run and want to stay are a majority.
// During a change they may still have the earlier members. After one, the leader's removal is next, and gets its
// usual time.
func (n *Node) dispensable(now Time) bool {
	changing := n.Member.ConfigIndex > n.Member.Commit || now-n.PeerTable.viewed < HandoverMax
	return !changing && n.Member.Config.Majority(func(id raft.NodeID) bool {
		return n.sees(now, func(s LastSeen) bool { return s.ID == CandidateID(id) && s.DesiredRole == Stay })
	})
}
