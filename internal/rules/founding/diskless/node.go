package diskless

import (
	"slices"

	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// Settings describe one candidate.
type Settings struct {
	Config
	Name  string
	Zone  string       // its failure domain; may be empty
	Seeds []string     // if not nil, it joins the cluster of these candidates, and never founds one
	Pod   *PodSettings // if not nil, it uses a roster
}

// A Seat is a candidate's place in a cluster, for which it runs a member. The member begins with an empty disk.
type Seat struct {
	ID      raft.NodeID
	Cluster raft.ClusterID     // zero for a founder
	Config  raft.Configuration // that the member begins with
	Floor   int64              // the cluster gives out no token below this revision
	Wait    Time               // for how long the member of a founder with a roster does not serve
}

// A Node is all that one candidate decides. Its methods record what has happened. After each of them
// the caller must make its member agree with Duty, before it sends a Status.
type Node struct {
	Settings
	candidate   Candidate
	started     Time
	addr        string
	listing     []string // in order
	answers     answers
	wish        Wish
	restUntil   Time
	ailment     string
	machine     string
	voteBackoff voteBackoff
	sightings   map[string]Sighting // of the others, by address

	guest  bool  // the CandidateID is from Join, and no member has had it
	seat   *Seat // nil unless it is a member
	begun  Time  // when it took the Seat as a founder
	member Local // the latest state of its member

	view      View
	leader    string // the address that is taken for the leader's
	followed  bool   // its member follows that leader, as of an Observe since the latest Done
	heard     Time   // when the leader's latest Status arrived
	crowd     int    // in that Status
	leaderAt  string // in that Status
	unreached string // in the latest answer of the leader
	revision  int64
	settled   bool // it has voted, or was a spare of a whole cluster
	// The index of the latest configuration with an unlisted member, and of the latest committed one without.
	unlistedAt, listedAt raft.Index

	deploy deploy
	search search
	office office
	desk   desk

	witness witness
}

// NewNode returns a candidate that has just begun to listen. random must not be 0.
func NewNode(s Settings, random uint64, now Time) *Node {
	return &Node{
		Settings: s, candidate: NewCandidate(s.Config, CandidateID(random), now), started: now,
		sightings: map[string]Sighting{},
		search:    search{roll: NewRoll(s.Config, RollID(random)), turn: int(random >> 40)},
		desk:      desk{led: now, pods: map[raft.NodeID]roster.PodID{}, readers: map[raft.NodeID]Time{}},

		witness: witness{seatless: CandidateID(random), pair: pair{epoch: raft.NodeID(random ^ 1<<62)}}, // far from its ids
	}
}

// Wants records that the candidate is about to end.
func (n *Node) Wants(w Wish) { n.wish = max(n.wish, w) }

// Ails records why the candidate would be a poor voter at present, or "".
func (n *Node) Ails(why string) { n.ailment = why }

// Duty returns the candidate's Seat, or nil, and whether its member is to run now. A member whose Seat is
// gone must end, and its data be discarded. One that is not to run keeps its data.
func (n *Node) Duty(now Time) (seat *Seat, runs bool) { return n.seat, n.seat != nil && n.able(now) }

func (n *Node) able(now Time) bool {
	return n.addr != "" && n.candidate.MayVote(now) && now >= n.restUntil
}

// Ended records that the member has stopped by itself: because it was removed, or has failed.
func (n *Node) Ended(now Time, failed bool) {
	if n.unseat(); failed {
		n.restUntil = now + restTime
	}
}

// unseat drops the Seat or the pledge, and takes a CandidateID that a leader may add.
func (n *Node) unseat() {
	n.voteBackoff.lost = n.voteBackoff.lost || n.seat != nil || n.guest
	if n.candidate.Join(); n.seat != nil {
		n.witness.seatless = n.candidate.ID()
	}
	n.seat, n.member, n.office, n.guest = nil, Local{}, office{}, true
	n.witness.pair.claim, n.witness.pair.won = false, false
}

// Address returns the one that the candidate advertises, or "".
func (n *Node) Address() string { return n.addr }

// View returns the latest View that the candidate knows. Its steward is to use that cluster.
func (n *Node) View() *View { return &n.view }

// Status returns what the candidate tells others when it asks them.
func (n *Node) Status(now Time) Status {
	c := Status{
		Answer: n.candidate.Answer(0, n.live(now)), Name: n.Name, Addr: n.addr, Age: now - n.started,
		Joiner: n.Seeds != nil, Able: n.able(now), Guest: n.guest, Ails: n.ailment != "" || n.unlisted(), Settled: n.settled, Wish: n.wish, Outgrown: n.outgrown(), Revision: n.revision,
		View: n.view, Leads: n.leads(now), Crowd: len(n.office.reports), Finding: n.finding(now), ListingAge: now - n.answers.latest, Compares: true,
		Also: n.answers.also, Place: n.place(), Shy: n.voteBackoff.lasts(now), Unlisted: n.unlisted(),
	}
	c.Pod = n.podStatus(now)
	if c.Leads || !n.led(now) {
		c.Listing = n.shown(now)
	}
	if n.seat != nil {
		if c.Voters, c.Outgoing = n.member.Config.Voters, n.member.Config.Outgoing; c.Voters == nil {
			c.Voters = n.seat.Config.Voters
		}
	}
	c.Vacant = n.founds() && n.deploy.empty != 0
	if now < n.search.foundedAt+patience {
		c.Founding = n.search.founding
	}
	return c
}

// live reports whether the candidate's cluster serves, or has just been founded.
func (n *Node) live(now Time) bool {
	_, runs := n.Duty(now)
	return runs && (n.member.Leader != 0 && n.member.Opened || !n.member.Opened && n.begun != 0 && now < n.begun+patience)
}

// outgrown reports whether voters may exist that a Roll over a fixed list would not ask. Whenever such
// voters become a majority, a listed voter has seen a configuration with them.
func (n *Node) outgrown() bool { return n.unlistedAt > n.listedAt }

func (n *Node) noteMembers(c *raft.Configuration, index raft.Index, committed bool) {
	switch unlisted := func(m raft.Member) bool { return !slices.Contains(n.listing, m.PeerAddr) }; {
	case n.Delay != 0 || n.Seeds != nil || n.Pod != nil:
	case slices.ContainsFunc(c.Members, unlisted):
		n.unlistedAt = max(n.unlistedAt, index+1)
	case committed:
		n.listedAt = max(n.listedAt, index+1)
	}
}

// Asked records the Status of a candidate that asks, and pledges this one to a Roll unless that is 0.
// A founder must know the latest View, or a late request from before a founding could take a voter from the new cluster.
func (n *Node) Asked(now Time, c *Status, pledge RollID) {
	if n.Pod != nil {
		n.Hear(now, c)
		return // it pledges itself unasked
	}
	if n.Delay == 0 && n.shown(now) == nil && n.view.Term == 0 {
		return // it has nothing to compare, and so believes only those that it has asked
	}
	if n.Hear(now, c); pledge == 0 || !n.obeys(now, c) {
		return
	}
	before := n.candidate.ID()
	if n.candidate.Answer(pledge, n.live(now) || n.outgrown() || n.view.after(&c.View)).ID != before {
		n.seat, n.member, n.office, n.guest = nil, Local{}, office{}, false
	}
}

// Holds reports whether the answer to a Status may wait, since it has no news.
// A candidate becomes a guest only by an answer.
func (n *Node) Holds(now Time, c *Status) bool {
	if c.Pod != nil && (c.Pod.Grants < n.desk.grants || n.lags(now, c.Pod)) {
		return false
	}
	return n.leads(now) && n.shares(&c.View) && !n.view.after(&c.View) && (c.Guest || c.Voters != nil)
}

// Answer returns the answer to a Status that Asked has recorded.
func (n *Node) Answer(now Time, c *Status) Status {
	a := n.Status(now)
	if a.Listing = nil; c.View.Term == 0 || c.View.Cluster != n.view.Cluster {
		a.Listing = n.shown(now)
	}
	a.Spare, a.Unreached = a.Leads && n.wholeWithout(now, c.ID), n.office.unreached[c.Addr]
	if _, member := n.member.Config.Member(raft.NodeID(c.ID)); member && a.Leads {
		a.Sightings = n.told(now)
	}
	return a
}

// Hear records the Status of another candidate, whether it has asked or answered.
func (n *Node) Hear(now Time, c *Status) {
	n.revision = max(n.revision, c.Revision)
	if n.Pod != nil && !n.hearPod(now, c) {
		return
	}
	if f := c.Founding; f != nil && n.lists(c.Addr) && n.candidate.Begin(f.Plan) {
		n.seat, n.begun = &Seat{ID: raft.NodeID(n.candidate.ID()), Config: f.Config, Floor: f.Floor}, now
		n.unlistedAt, n.listedAt = 0, 0
	}
	if later := c.View.after(&n.view); later && n.kin(now, c) {
		n.adopt(&c.View)
	} else if later {
		n.search.hint = addressOf(&c.View.Config, c.View.Leader)
	}
	if c.Leads && !n.view.after(&c.View) && c.View.Cluster == n.view.Cluster {
		n.heard, n.leader, n.settled = now, c.Addr, n.settled || c.Spare && n.able(now)
		n.crowd, n.leaderAt = c.Crowd, c.Addr
		n.voteBackoff.begin(now)
		if n.search.rest(); n.seat == nil && !n.guest {
			n.unseat()
		}
	}
	if n.shares(&c.View) || c.View.Term == 0 && !n.foreign(now, c) {
		n.office.note(now, c)
	}
	n.meet(now, c)
	n.noteUnlisted(now, c)
}

// adopt takes a later View, and the Seat that it gives or takes.
func (n *Node) adopt(v *View) {
	if v.Cluster != n.view.Cluster {
		n.unlistedAt, n.listedAt = 0, 0
	}
	n.view, n.leader, n.answers.astray = *v, addressOf(&v.Config, v.Leader), 0

	id := raft.NodeID(n.candidate.ID())
	_, member := v.Config.Member(id)
	n.settled = n.settled || slices.Contains(v.Config.Voters, id)
	switch {
	case member && n.guest:
		n.seat, n.begun, n.guest = &Seat{ID: id, Cluster: v.Cluster, Config: v.Config, Floor: v.Revision}, 0, false
	case member:
	case n.seat != nil && (v.Cluster == n.seat.Cluster || v.Revision >= n.seat.Floor): // removed, or its cluster is replaced
		n.settled = n.settled && n.member.Commit != 0 // otherwise the leader may be unable to connect, and is to find out
		n.unseat()
	case n.guest && slices.Contains(v.Config.Removed, id):
		n.unseat()
	}
	if member || n.seat == nil { // otherwise v is of an earlier cluster
		n.noteMembers(&v.Config, v.Index, true)
	}
}
