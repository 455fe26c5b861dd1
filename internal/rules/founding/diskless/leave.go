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
	forRemoval   = "the cluster to take its vote"
	forSuccessor = "another candidate to be able to vote"
	forJobs      = "the jobs of other candidates to end"
	forNewcomer  = "a listed candidate to start"
)

// Awaits returns what a candidate that wants to Leave waits for, or "" if it is to end now.
//
// Any member waits HandoverMax for its removal. It waits up to LingerMax if its end would be that of a
// cluster which has a leader, and which another candidate needs.
func (n *Node) Awaits(now Time, d Departure) string {
	if _, runs := n.Duty(now); !runs {
		return ""
	}
	recent := now-n.office.viewed < gatherTime // spares have yet to report, and removed voters to learn of it
	removable := !n.Last(now) || recent || len(n.spares()) > 0
	need := n.neededFor(now)
	lingers := need != "" && !d.Hasty && n.led(now) && !n.dispensable(now)
	switch {
	case d.Idle > HandoverMax && (!lingers || d.Told > LingerMax):
		return ""
	case removable:
		return forRemoval
	case lingers:
		return need
	}
	return ""
}

// Last reports whether the candidate is the only member of a cluster that serves.
func (n *Node) Last(now Time) bool { return n.leads(now) && len(n.member.Config.Members) == 1 }

// Removed reports whether the member's removal is committed. It stops by itself a moment later.
func (n *Node) Removed() bool {
	return n.member.ConfigIndex <= n.member.Commit && slices.Contains(n.member.Config.Removed, n.member.Self)
}

// Strands reports whether the candidate is the last voter, while others want to stay. Its end is then that of their cluster.
func (n *Node) Strands(now Time) bool {
	return n.leads(now) && slices.Equal(n.member.Config.Voters, []raft.NodeID{n.member.Self}) && n.sees(now, func(s Sighting) bool { return s.Wish == Stay })
}

// Farewell returns whom a candidate tells that it leaves, so that they neither choose it nor wait for it.
// The leader is first. The other voters follow, since any of them may become the last one.
func (n *Node) Farewell() (to []string) {
	for _, addr := range append([]string{n.leader}, n.view.Voters()...) {
		if addr != "" && addr != n.addr && !slices.Contains(to, addr) {
			to = append(to, addr)
		}
	}
	return to
}

// neededFor returns what the cluster is to be kept for, or "".
func (n *Node) neededFor(now Time) string {
	starts := func(id raft.NodeID) bool { // a candidate sends no Status while it starts its member
		return id != n.member.Self && n.sightings[addressOf(&n.member.Config, id)].Wish == Stay
	}
	switch {
	case n.sees(now, func(s Sighting) bool { return s.Wish == Stay && !s.Client }), slices.ContainsFunc(n.member.Config.Learners, starts):
		return forSuccessor
	case n.sees(now, func(s Sighting) bool { return s.Wish == Retire }):
		return forJobs
	case n.expects(now):
		return forNewcomer
	}
	return ""
}

// dispensable reports whether the other voters that run and want to stay are a majority.
// During a change they may still have the earlier members, and right after one the leader's removal is next.
func (n *Node) dispensable(now Time) bool {
	changing := n.member.ConfigIndex > n.member.Commit || now-n.office.viewed < gatherTime
	return !changing && n.member.Config.Majority(func(id raft.NodeID) bool {
		return n.sees(now, func(s Sighting) bool { return s.ID == CandidateID(id) && s.Wish == Stay })
	})
}

// expects reports whether the listing shows a candidate that has not reported yet.
func (n *Node) expects(now Time) bool {
	if n.Pod != nil {
		return n.expectsPod(now)
	}
	if n.Delay == 0 {
		return false // a fixed list says nothing of who runs
	}
	return slices.ContainsFunc(n.listing, func(addr string) bool {
		return !n.met(addr) && now-n.answers.since[addr] < startingMax
	})
}
