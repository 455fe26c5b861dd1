package diskless

// dismissUnhealthy has one of a pair leave if it is unhealthy, even without a successor. It would hold up the other
// one.
func (n *Node) dismissUnhealthy(members []sitter) {
	if len(members) != 2 {
		return
	}
	for k, s := range members {
		r := n.PeerTable.Reports[CandidateID(s.id)]
		unhealthy := s.id == n.Member.Self && n.Ailment != "" || r != nil && r.Unhealthy
		if unhealthy && members[1-k].urgency() == 0 {
			members[k].desiredRole = Leave
		}
	}
}
