package diskless

// dismissAiling has one of a pair leave if it ails, even without a successor. It would hold up the other one.
func (n *Node) dismissAiling(members []sitter) {
	if len(members) != 2 {
		return
	}
	for k, s := range members {
		r := n.Office.Reports[CandidateID(s.id)]
		ails := s.id == n.Member.Self && n.Ailment != "" || r != nil && r.Ails
		if ails && members[1-k].urgency() == 0 {
			members[k].wish = Leave
		}
	}
}
