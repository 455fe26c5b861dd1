package diskless

import (
	"slices"

	"veche/raft"
)

// Settings describe one candidate.
type Settings struct {
	Name string
	Zone string // its failure domain; may be empty
}

// A Seat is a candidate's place in a cluster, for which it runs a member. The member begins with an empty disk.
type Seat struct {
	ID      raft.NodeID
	Cluster raft.ClusterID     // zero for a founder
	Config  raft.Configuration // that the member begins with
	Floor   int64              // the cluster gives out no token below this revision
	Wait    Time               // for how long the member of a founder does not serve
}

// Facts are the part of a Node that its Source works with.
type Facts struct {
	// The Source sets these too.
	Addr     string // that the candidate advertises, or ""
	Revision int64  // the highest that it knows of
	Trouble  string // why it has found no leader

	// Only the Node sets the rest.
	ID          CandidateID
	Started     Time
	DesiredRole DesiredRole
	Ailment     string // why it would be a poor voter, or ""
	Machine     string

	Seat      *Seat // nil unless it is a member
	Begun     Time  // when it took the Seat as a founder
	Member    Local // the latest state of its member
	PeerTable PeerTable

	Heard     Time                // when the leader's latest Status arrived
	Followers int                 // Crowd in that Status
	LastSeen  map[string]LastSeen // of the others, by address
}

// A Node is what one candidate decides beside its Source. Its methods record what has happened. After each of them
// the caller must make its member agree with the Seat, before it sends a Status. A member whose Seat is gone must end,
// and its data be discarded.
type Node struct {
	Settings
	Facts
	source Source

	guest       bool // the CandidateID is from Unseat, and no member has had it
	settled     bool // it has voted, or was a spare of a whole cluster
	restUntil   Time
	voteBackoff voteBackoff

	view      View
	leader    string // the address that is taken for the leader's
	followed  bool   // its member follows that leader, as of an Observe since the latest Finish
	left      string // a leader that has lost its Seat; its address may fall silent, and would delay each Search
	unreached string // in the latest answer of the leader

	deploy deploy
}

// NewNode returns a candidate that has just begun to listen. first must be random, and not 0.
func NewNode(s Settings, source Source, first CandidateID, now Time) *Node {
	return &Node{Settings: s, source: source, Facts: Facts{ID: first, Started: now, LastSeen: map[string]LastSeen{}}}
}

// Wants records that the candidate is about to end.
func (n *Node) Wants(w DesiredRole) { n.DesiredRole = max(n.DesiredRole, w) }

// Unhealthy records why the candidate would be a poor voter at present, or "".
func (n *Node) Unhealthy(why string) { n.Ailment = why }

// able reports whether the candidate may get a Seat. It stays so for as long as it keeps its CandidateID.
func (n *Node) able(now Time) bool {
	return n.Addr != "" && now >= n.restUntil
}

// Ended records that the member has stopped by itself: because it was removed, or has failed.
func (n *Node) Ended(now Time, failed bool) {
	if n.Unseat(); failed {
		n.restUntil = now + restTime
	}
}

// Unseat drops the Seat, and takes a CandidateID that a leader may add.
func (n *Node) Unseat() {
	n.voteBackoff.lost = n.voteBackoff.lost || n.Seat != nil || n.guest
	n.Reserve(n.source.NextID())
	n.guest = true
}

// Reserve drops the Seat, and takes a CandidateID that is kept for a founding.
func (n *Node) Reserve(id CandidateID) {
	n.ID = id
	n.Seat, n.Member, n.PeerTable, n.guest = nil, Local{}, PeerTable{}, false
}

// Found takes the Seat of a founder, whose cluster may serve from some time on.
func (n *Node) Found(seat *Seat, begins Time) { n.Seat, n.Begun = seat, begins }

// Address returns the one that the candidate advertises, or "".
func (n *Node) Address() string { return n.Addr }

// View returns the latest View that the candidate knows. Its steward is to use that cluster.
func (n *Node) View() *View { return &n.view }

// Status returns what the candidate tells others when it asks them.
func (n *Node) Status(now Time) Status {
	c := Status{
		Answer: Answer{ID: n.ID, Live: n.Live(now)}, Name: n.Name, Addr: n.Addr, Age: now - n.Started,
		Able: n.able(now), Guest: n.guest, Settled: n.settled, DesiredRole: n.DesiredRole,
		Unhealthy: n.Ailment != "",
		Place:     n.place(), BackingOff: n.voteBackoff.lasts(now), Revision: n.Revision,
		View: n.view, Leads: n.Leads(), Crowd: len(n.PeerTable.Reports),
	}
	if n.Seat != nil {
		if c.Voters, c.Outgoing = n.Member.Config.Voters, n.Member.Config.Outgoing; c.Voters == nil {
			c.Voters = n.Seat.Config.Voters
		}
	}
	n.source.Describe(now, &c)
	return c
}

// Live reports whether the candidate's cluster serves, or has just been founded.
func (n *Node) Live(now Time) bool {
	m := &n.Member
	return n.Seat != nil && (m.Leader != 0 && m.Opened || !m.Opened && n.Begun != 0 && now < n.Begun+Timeout)
}

// Led reports whether the candidate has recently heard from its leader, or leads.
func (n *Node) Led(now Time) bool { return n.Heard != 0 && now-n.Heard <= ContactMax }

// Shares reports whether a View is of the cluster that this candidate uses, or has founded.
func (n *Node) Shares(v *View) bool {
	if v.Term == 0 {
		return false
	}
	if n.Seat != nil {
		if _, member := v.Config.Member(n.Seat.ID); member || slices.Contains(v.Config.Removed, n.Seat.ID) {
			return true
		}
	}
	return v.Cluster == n.view.Cluster
}

// Current reports whether this candidate leads, and has no news for the sender of a Status.
// A candidate becomes a guest only by an answer.
func (n *Node) Current(c *Status) bool {
	return n.Leads() && n.Shares(&c.View) && !n.view.After(&c.View) && (c.Guest || c.Voters != nil)
}

// Answer returns the answer to a Status that Accept has recorded.
func (n *Node) Answer(now Time, c *Status) Status {
	a := n.Status(now)
	a.Spare, a.Unreached = a.Leads && n.wholeWithout(now, c.ID), n.PeerTable.Unreached[c.Addr]
	if _, member := n.Member.Config.Member(raft.NodeID(c.ID)); member && a.Leads {
		a.LastSeen = n.told(now)
	}
	return a
}

// Accept records the Status of another candidate, whether it has asked or answered.
// Unless it is trusted, only its revision counts.
func (n *Node) Accept(now Time, c *Status, trusted bool) {
	n.Revision = max(n.Revision, c.Revision)
	if !trusted {
		return
	}
	if c.View.After(&n.view) {
		n.adopt(&c.View)
	}
	if c.Leads && !n.view.After(&c.View) && c.View.Cluster == n.view.Cluster {
		n.leader, n.Followers = c.Addr, c.Crowd
		n.settled = n.settled || c.Spare && n.able(now)
		n.voteBackoff.begin(now)
		n.findLeader(now)
		if n.Seat == nil && !n.guest {
			n.Unseat()
		}
	}
	if n.Shares(&c.View) || c.View.Term == 0 {
		n.PeerTable.note(now, c)
	}
	n.meet(now, c)
}

// findLeader ends a search, since there is a leader.
func (n *Node) findLeader(now Time) {
	n.Heard, n.Trouble, n.left = now, "", ""
}

// ForgetLeader begins a new search, since the cluster was replaced.
func (n *Node) ForgetLeader() { n.Heard, n.leader, n.left = 0, "", "" }

// adopt takes a later View, and the Seat that it gives or takes.
func (n *Node) adopt(v *View) {
	n.view, n.leader = *v, AddressOf(&v.Config, v.Leader)

	id := raft.NodeID(n.ID)
	_, member := v.Config.Member(id)
	n.settled = n.settled || slices.Contains(v.Config.Voters, id)
	switch {
	case member && n.guest:
		n.Seat, n.Begun, n.guest = &Seat{ID: id, Cluster: v.Cluster, Config: v.Config, Floor: v.Revision}, 0, false
	case member:
	// Removed, or its cluster is replaced.
	case n.Seat != nil && (v.Cluster == n.Seat.Cluster || v.Revision >= n.Seat.Floor):
		n.settled = n.settled && n.Member.Commit != 0 // otherwise the leader may be unable to connect, and is to find out
		n.Unseat()
	case n.guest && slices.Contains(v.Config.Removed, id):
		n.Unseat()
	}
}
