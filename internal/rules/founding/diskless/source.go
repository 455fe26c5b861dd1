package diskless

import (
	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// A Source is the evidence by which candidates find their cluster, or may found one.
// Package witness has one. It reads the Facts of its Node.
type Source interface {
	// Traits returns what the evidence says of this candidate. It must call no method of the Node.
	Traits(now Time) Traits
	// Describe completes a Status. asker is that of the candidate which gets it as an answer, or nil.
	Describe(now Time, own, asker *Status)
	// Note records that something has happened to the Node.
	Note(now Time, e Event)
	// NextID returns a CandidateID that was never used, and drops all that was promised under the present one.
	NextID() CandidateID

	// Policy returns how a leader chooses the voters.
	Policy() Policy
	// Admission returns whether a leader may give a vote to a candidate.
	Admission(r *Report) Admission
	// Expects reports whether a candidate is starting that could succeed a last voter.
	Expects(now Time) bool

	// Readiness returns what the evidence has against the candidate's State. It is never Ready without a leader.
	Readiness(now Time) (State, string)
	// FindsNoCluster reports whether a deploy has no cluster to protect at this moment.
	FindsNoCluster(now Time) bool
}

// An Exchange is the part of a Source that stands between a Node and the other candidates.
// It decides whom to ask, and passes each Status to Node.Accept with the Trust that it deserves.
type Exchange interface {
	// Query returns whom to ask next.
	Query(now Time) Query
	// Replied records the Status with which an address has answered, and returns the Reply for Done.
	Replied(now Time, addr string, c *Status) Reply
	// Done records the replies to a Query, unless it was outdated.
	Done(q Query, replies []Reply)
	// Asked records the Status of a candidate that asks.
	Asked(now Time, c *Status)
	// Holds reports whether the answer to that Status may wait, since it has no news.
	Holds(now Time, c *Status) bool
}

// Rules are what a process drives in the same way, whatever the Source is.
type Rules struct {
	*Node
	Exchange
}

// Traits are what a Source says of its own candidate.
type Traits struct {
	Crowd int // about how many candidates there are
	News  News
}

// News is the part of a Stamp that comes from a roster.
type News struct {
	Epoch         raft.NodeID
	Wants, Grants roster.Seconds // see PodStatus
	Revivals      int            // counts the renewals that have followed a gap
	Master        bool           // it is a member, and its steward holds a term
}

// An Event is what a Node tells its Source.
type Event uint8

// The events.
const (
	MemberObserved Event = iota // Facts.Member is new
	LeaderFound                 // the candidate has heard from its leader, or leads
	ClusterChanges              // the next View is of another cluster
	ViewAdopted
)

// A Policy is what a Source asks of a leader.
type Policy struct {
	Size        int  // how many voters the cluster wants
	Pairs       bool // of two candidates, both vote
	DropsSilent bool // a voter that has long been silent leaves even without a successor
	DropsAiling bool // so does one of two voters that ails

	Epoch raft.NodeID // for the View
}

// An Admission says whether a candidate may get a vote.
type Admission uint8

// The admissions.
const (
	Admitted Admission = iota
	Pending            // not yet, and it is not ready while a vote is free
	Barred             // no, and the cluster counts as whole without it
)

// Trust is how far a Status counts.
type Trust struct {
	Ignored bool // only its revision counts
	Client  bool // its sender can never vote
}
