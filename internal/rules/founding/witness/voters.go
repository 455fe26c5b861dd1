package witness

import "veche/internal/rules/founding/diskless"

// Policy implements diskless.Source.
func (n *Node) Policy() diskless.Policy {
	p := diskless.Policy{Size: 3, Pairs: n.pairs(), DropsUnhealthy: n.read.Pairs(n.seatID()), Epoch: n.known.Epoch}
	if n.onTwoMachines() {
		p.Size = 2
	}
	return p
}

// Admits implements diskless.Source. A candidate gets no vote if its version seems to keep crashing.
func (n *Node) Admits(r *diskless.Report) bool {
	switch leaving := n.PeerTable.Leaving; {
	case r.Pod == nil, !r.Pod.Restarted, n.proven(r):
		return true
	case leaving != 0 && r.Last-leaving >= resortAfter:
		return true // it is the last resort of a leader that leaves
	}
	return false
}

// proven reports whether a candidate has the leader's version, or has run for long.
func (n *Node) proven(r *diskless.Report) bool {
	return r.Pod.Template == n.template || r.Age >= probation
}

// pairs reports whether a lone voter takes a second one. Either of two can go on alone.
func (n *Node) pairs() bool {
	for _, r := range n.PeerTable.Reports {
		if r.Pod != nil && r.DesiredRole == diskless.Stay {
			return true
		}
	}
	return false
}

// onTwoMachines reports whether a leader's candidates span exactly two machines. A majority of three voters would
// be on one of them, whereas a pair survives the loss of either.
func (n *Node) onTwoMachines() bool {
	if !n.PeerTable.Informed {
		return n.View().Size == 2
	}
	machines := map[string]bool{n.Machine: true}
	for _, r := range n.PeerTable.Reports {
		if r.DesiredRole == diskless.Stay && !r.Unhealthy && n.PeerTable.Unreached[r.Addr] == "" {
			machines[r.Place.Machine] = true
		}
	}
	return len(machines) == 2 && !machines[""]
}
