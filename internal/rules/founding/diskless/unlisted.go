package diskless

// unlisted reports whether several answers in a row have lacked this candidate. Its member must stop when the delay is
// over, and most of that is left to hand its vote over.
func (n *Node) unlisted() bool {
	a := &n.answers
	return n.Delay != 0 && a.lacking != 0 && a.latest-a.lacking >= min(n.Delay/4, steadyMax)
}

// dismissUnlisted has unlisted voters leave even without successors, if their stop would cost the other voters their majority.
// Otherwise they only retire, since DNS may list them again.
func dismissUnlisted(members []sitter) {
	voters, staying := 0, 0
	for _, s := range members {
		voters, staying = voters+rank(s.votes), staying+rank(s.votes && s.urgency() == 0)
	}
	for k, s := range members {
		if s.unlisted && staying > 0 && 2*staying <= voters {
			members[k].wish = Leave
		}
	}
}
