package diskless

import (
	"cmp"
	"slices"

	"veche/raft"
)

// places returns those of the members that stay, except one.
func places(members []sitter, except raft.NodeID) (all []Place) {
	for _, s := range members {
		if s.id != except && s.urgency() == 0 {
			all = append(all, s.place)
		}
	}
	return all
}

// successors returns the spares that are to fill free seats, in order.
// Each is the first that has the least overlap with the members that stay, and with those before it.
func (n *Node) successors(members []sitter, spares []raft.Member) (chosen []raft.Member) {
	spares, taken := slices.Clone(spares), places(members, 0)
	placeOf := func(m raft.Member) Place { return n.PeerTable.Reports[CandidateID(m.ID)].Place }
	for len(spares) > 0 && len(chosen) < n.source.Policy().Size {
		best := slices.MinFunc(spares, func(a, b raft.Member) int {
			return placeOf(a).among(taken).compare(placeOf(b).among(taken))
		})
		chosen, taken = append(chosen, best), append(taken, placeOf(best))
		spares = slices.DeleteFunc(spares, func(m raft.Member) bool { return m.ID == best.ID })
	}
	return chosen
}

// spread returns the next change that moves a vote to a better Place, and whether there is such a move.
// A move is no state of the leader, so the next leader finds the learner and goes on.
func (n *Node) spread(now Time, members []sitter, spares []raft.Member) (next []raft.Change, moves bool) {
	voters := slices.DeleteFunc(slices.Clone(members), func(s sitter) bool { return !s.votes })
	if len(voters) != n.source.Policy().Size ||
		slices.ContainsFunc(voters, func(s sitter) bool { return s.urgency() != 0 || !s.placed }) {
		return nil, false
	}
	if len(members) > len(voters) {
		spares = nil
	}
	for _, s := range members {
		if !s.votes && s.placed && s.desiredRole == Stay && !s.overdue {
			spares = append(spares, raft.Member{ID: s.id})
		}
	}
	from, to := n.bestMove(voters, spares)
	learner := slices.IndexFunc(members, func(s sitter) bool { return s.id == to.ID })
	switch {
	case from == 0:
		return nil, false
	case !n.gathered(now): // a better spare may report
	case !n.answeredSince(now, n.PeerTable.Reports[CandidateID(to.ID)].first):
		// A new voter is ready, and must not hide a killed one.
	case learner < 0:
		next = []raft.Change{{Kind: raft.ChangeAddLearner, Member: to}}
	case members[learner].caughtUp && !members[learner].silent:
		next = []raft.Change{{Kind: raft.ChangePromote, Member: to}, {Kind: raft.ChangeRemove, Member: raft.Member{ID: from}}}
	}
	return next, true
}

// bestMove returns the first voter and candidate with the highest gain, or zeros.
func (n *Node) bestMove(voters []sitter, candidates []raft.Member) (from raft.NodeID, to raft.Member) {
	var best overlap
	for _, v := range voters {
		others := places(voters, v.id)
		for _, m := range candidates {
			r := n.PeerTable.Reports[CandidateID(m.ID)]
			if r.BackingOff {
				continue // it might lose the vote again
			}
			if g := gain(v.place, r.Place, others); g.compare(best) > 0 {
				best, from, to = g, v.id, m
			}
		}
	}
	return from, to
}

// answeredSince reports whether all other voters have answered the leader after some time.
func (n *Node) answeredSince(now, since Time) bool {
	return !slices.ContainsFunc(n.Member.Peers, func(p raft.PeerStatus) bool {
		return slices.Contains(n.Member.Config.Voters, p.ID) && n.Answered(now, p) <= since
	})
}

// crowdedFirst orders members so that upkeep removes a surplus voter where there are most.
func crowdedFirst(members []sitter) []sitter {
	return slices.SortedStableFunc(slices.Values(members), func(a, b sitter) int {
		return b.place.among(places(members, b.id)).compare(a.place.among(places(members, a.id)))
	})
}

// voteBackoff keeps a vote from moving back to a candidate that has lost one.
// A slow disk or a poor link shows only while it votes.
// The candidate keeps this state, so that it outlasts the leaders.
type voteBackoff struct {
	lost        bool // it has lost a Seat, and has not heard a leader since
	span, until Time
}

// begin starts the pause after a lost Seat, if there is one.
func (s *voteBackoff) begin(now Time) {
	if !s.lost {
		return
	}
	if now-s.until > backoffMax {
		s.span = 0
	}
	s.span = min(max(4*s.span, backoffMin), backoffMax)
	s.lost, s.until = false, now+s.span
}

func (s *voteBackoff) lasts(now Time) bool { return s.lost || now < s.until }

// Huddled returns the voters that share a machine, if a majority has long done so although candidates run on
// other machines too. Only a leader knows that. The caller asks again and again.
func (n *Node) Huddled(now Time) []raft.NodeID {
	voters := n.majorityOnOneMachine()
	if voters == nil || !n.Leads() {
		n.PeerTable.huddled = 0
		return nil
	}
	if n.PeerTable.huddled = cmp.Or(n.PeerTable.huddled, now); now-n.PeerTable.huddled < huddleMax {
		return nil
	}
	return voters
}

// majorityOnOneMachine returns the voters of such a majority, unless no candidate names another machine.
func (n *Node) majorityOnOneMachine() []raft.NodeID {
	several := false
	for _, r := range n.PeerTable.Reports {
		several = several || r.Place.Machine != "" && r.Place.Machine != n.Machine
	}
	if !several {
		return nil
	}
	on := map[string][]raft.NodeID{n.Machine: {n.Member.Self}}
	for _, id := range n.Member.Config.Voters {
		if r := n.PeerTable.Reports[CandidateID(id)]; r != nil && id != n.Member.Self {
			on[r.Place.Machine] = append(on[r.Place.Machine], id)
		}
	}
	for machine, voters := range on {
		if machine != "" && 2*len(voters) > len(n.Member.Config.Voters) {
			return voters
		}
	}
	return nil
}
