package witness

import (
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
)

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
// Without a timeout that ends their cluster, so a version that is being deployed must not get that vote at once.
func (n *Node) pairs() bool {
	crashes := n.restarted && n.Heard-n.Started < probation
	for _, r := range n.PeerTable.Reports {
		switch {
		case r.Pod == nil, r.DesiredRole != diskless.Stay:
		case roster.Longest(n.known.Timeout, r.Pod.Timeout) != roster.NoTimeout, n.proven(r):
			return true
		case crashes && !r.Pod.Restarted:
			return true // the leader's own version is the worse one
		}
	}
	return false
}

// onTwoMachines reports whether a leader's candidates span exactly two machines. A majority of three voters would
// be on one of them, whereas a pair survives the loss of either.
func (n *Node) onTwoMachines() bool {
	if !n.renewable() {
		return false
	}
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
