package voterlist

import "slices"

// A node joins a leader unless one of the refusals in this file applies. Each of them is enough by itself, so their
// order only chooses the reason that a person reads.

// join returns the leader that the node is to follow, or why it follows none of those that answer. found is false if
// there is nothing to say but that their clusters may live. The node has been without a leader for some time.
func (v *Survey) join(leaderless Millis) (verdict Verdict, found bool) {
	var accepted []*Node
	for k := range v.Others {
		leader := &v.Others[k]
		if !leader.Leads {
			continue
		}
		switch why := v.refusal(leader, leaderless); why {
		case Agreed:
			accepted = append(accepted, leader)
		case MayLive:
		default:
			verdict, found = Verdict{Reason: why, Names: namesOf(v.Others, leader.sharesCluster), Led: true}, true
		}
	}
	if len(accepted) == 0 {
		return verdict, found
	}
	at := slices.IndexFunc(accepted, v.isLeavingFor)
	if at < 0 {
		at = max(0, slices.IndexFunc(accepted, func(l *Node) bool { return l.sharesCluster(v.Own) }))
	}
	return Verdict{Action: Join, Leader: accepted[at]}, true
}

// refusal returns why the node does not join a leader, or Agreed.
func (v *Survey) refusal(leader *Node, leaderless Millis) Reason {
	switch {
	case v.hasWrongList(leader):
		return NoNameShared
	case v.mayBeOldCopy(leader):
		return MayLive
	case leader.sharesCluster(v.Own):
		return Agreed // the other refusals concern a change of the cluster
	case v.hasWorkingCluster(leader), v.isOnlyDialed(leader):
		return MayLive
	case v.followsNoList(leader):
		return NoLists
	case v.isRenamed(leader):
		return Renamed
	case v.wouldLoseKeys(leader):
		return OtherCluster
	case v.mayBeElecting(leader, leaderless):
		return Listening
	}
	return Agreed
}

// hasWrongList reports whether the node is Stray, and its list may be that of another environment. If it joined that,
// the corrected list would not bring it back. It only follows a cluster on its list that continues its own.
func (v *Survey) hasWrongList(leader *Node) bool {
	return v.Own.HasForeignList() && (v.isUnrelated(leader) || !v.isListed(leader) || !v.Own.listsAny(leader.Members))
}

// mayBeOldCopy reports whether the leader of the node's own cluster knows less than the node does. It may have started
// with a copy of its directory from a time when it was the only voter.
func (v *Survey) mayBeOldCopy(leader *Node) bool {
	return leader.sharesCluster(v.Own) && leader.Commit < v.Own.Commit
}

// hasWorkingCluster reports whether the node's own cluster has a leader and needs the node. Only a person knows which
// of two working clusters is to stay.
func (v *Survey) hasWorkingCluster(leader *Node) bool { return v.Own.Led && !v.isLeavingFor(leader) }

// isOnlyDialed reports whether a cluster is known only because it dials the node's address, which may have belonged to
// another machine before.
func (v *Survey) isOnlyDialed(leader *Node) bool { return !v.isListed(leader) && !v.hasSeat(leader) }

// followsNoList reports whether the node would add itself to a cluster in which no voter runs with a list. Such a
// cluster changes only by its operator.
func (v *Survey) followsNoList(leader *Node) bool {
	hasList := func(n Node) bool { return leader.sharesCluster(n) && n.Kind != Fixed }
	return !slices.ContainsFunc(v.Others, hasList) && !v.hasSeat(leader) && !v.isLeavingFor(leader)
}

// isRenamed reports whether another node's cluster has neither a name on the list, nor this node's name or address.
// If all nodes are being renamed, that cluster is about to end, and a node that had joined it would wait for ever.
func (v *Survey) isRenamed(other *Node) bool {
	hasAddress := slices.ContainsFunc(other.Members, func(m Member) bool { return m.Addr == v.Own.Addr })
	return !v.Own.listsAny(other.Members) && !hasAddress && !v.hasSeat(other)
}

// wouldLoseKeys reports whether the node would set stored keys aside for a cluster that never had them, such as one
// that was founded while the volumes were missing. A person decides that, unless waiting would break a guarantee.
func (v *Survey) wouldLoseKeys(leader *Node) bool {
	// No other voter would raise the tokens of that cluster.
	mustRaiseTokens := v.hasSeat(leader) && leader.Kind == Listed && v.Revision > leader.Highest
	// The node's own cluster would keep a second master.
	mustEndCluster := v.Own.Led && v.isLeavingFor(leader)
	return v.hasOtherKeys(leader) && !mustRaiseTokens && !mustEndCluster
}

// mayBeElecting reports whether the node's own cluster has had too little time to elect a leader. A node need not wait
// if it is leaving that cluster, or if it has a seat in the other one and loses no keys.
func (v *Survey) mayBeElecting(leader *Node, leaderless Millis) bool {
	returns := v.hasSeat(leader) && !v.hasOtherKeys(leader)
	return v.Own.Cluster != "" && leaderless < SilentAfter && !returns && !v.isLeavingFor(leader)
}

// isListed reports whether a member of another node's cluster answers at an address on the list.
func (v *Survey) isListed(other *Node) bool {
	return slices.ContainsFunc(v.Others, func(n Node) bool {
		return other.sharesCluster(n) && slices.Contains(v.Listed, n.Addr)
	})
}

// hasSeat reports whether another node's cluster has a member with this node's name.
func (v *Survey) hasSeat(other *Node) bool {
	return slices.ContainsFunc(other.Members, func(m Member) bool { return m.Name == v.Own.Name })
}

// isUnrelated reports whether the node has a cluster, and the leader's is neither that nor a recovery of it.
// A restore or a recovery keeps the second quarter of the id; see successor.Inherit.
func (v *Survey) isUnrelated(leader *Node) bool {
	a, b := v.Own.Cluster, leader.Cluster
	return a != "" && a != b && (len(a) < 16 || len(b) < 16 || a[8:16] != b[8:16])
}

// hasOtherKeys reports whether the node holds stored keys that the leader's cluster never had.
func (v *Survey) hasOtherKeys(leader *Node) bool { return v.Own.Keys && v.isUnrelated(leader) }

// isLeavingFor reports whether the node's list omits it, and all its fellow members on that list have gone over to the
// leader's cluster. One that also answers from the node's cluster has only a namesake there.
func (v *Survey) isLeavingFor(leader *Node) bool {
	stays := func(m Member) bool {
		answersFrom := func(cluster string) bool {
			return slices.ContainsFunc(v.Others, func(n Node) bool { return n.Name == m.Name && n.Cluster == cluster })
		}
		hasGone := answersFrom(leader.Cluster) && (leader.sharesCluster(v.Own) || !answersFrom(v.Own.Cluster))
		return slices.Contains(v.Own.List, m.Name) && !hasGone
	}
	return v.Own.Omitted() && v.isListed(leader) && !slices.ContainsFunc(v.Own.Members, stays)
}
