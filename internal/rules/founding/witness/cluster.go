package witness

import (
	"cmp"
	"maps"

	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// cluster is what a candidate knows of the cluster that the Roster names.
type cluster struct {
	wants, grants roster.Seconds                    // see diskless.PodStatus
	pods          map[raft.NodeID]roster.InstanceID // of the members
	readers       map[raft.NodeID]Time              // when each member last said that it reads the Roster
	masterAt      string                            // the address of another member whose steward holds a term

	ledAt  Time // when it last had a sign of a leader
	served Time // when a leader has last said that it renews

	applied    raft.Index // by its own member
	progressed Time       // when that has last applied an entry, or had none to apply
	blocks     Time       // since when that has held up all writes, or 0
}

// Grants records that a client asks for a lease, and returns the longest one that the member may grant.
func (n *Node) Grants(wanted roster.Seconds) roster.Seconds {
	n.wants = max(n.wants, min(wanted, roster.TTLMax))
	return n.grants
}

// Observed implements diskless.Source.
func (n *Node) Observed(now Time) {
	m := &n.Member
	switch {
	case !m.Opened && n.Live(now):
		n.ledAt = now // a founder that waits
	case m.Opened && m.Role == raft.Leader:
		n.ledAt = max(n.ledAt, n.backed(now))
	case m.LeaderHeard != 0:
		n.ledAt = max(n.ledAt, now-diskless.Millis(raft.Duration(m.At-m.LeaderHeard)))
	}
	if m.Applied != n.applied || m.Applied >= m.LastIndex {
		n.applied, n.progressed = m.Applied, now
	}
	if n.blocks = cmp.Or(n.blocks, now); !m.Blocks {
		n.blocks = 0
	}
	if n.renews(now) {
		n.served = now
	}
	if n.Leads() {
		n.survey.rest()
	}
	n.pair.observe(m)
	maps.DeleteFunc(n.pods, func(id raft.NodeID, _ roster.InstanceID) bool { return !n.inView(id) })
	maps.DeleteFunc(n.readers, func(_ raft.NodeID, at Time) bool { return now-at > diskless.ContactMax+lookEvery })
}

// inView reports whether the latest View has a member.
func (n *Node) inView(id raft.NodeID) bool {
	_, member := n.View().Config.Member(id)
	return member
}

// backed returns the latest time since which a majority has answered the leader, or 0.
func (n *Node) backed(now Time) (since Time) {
	answered := map[raft.NodeID]Time{n.Member.Self: now}
	for _, p := range n.Member.Peers {
		answered[p.ID] = n.Answered(now, p)
	}
	for _, at := range answered {
		if n.Member.Config.Majority(func(id raft.NodeID) bool { return answered[id] >= at }) {
			since = max(since, at)
		}
	}
	return since
}

// unserved reports whether no leader has lately said that it renews.
func (n *Node) unserved(now Time) bool {
	return n.served == 0 || now-n.served > servedFor
}
