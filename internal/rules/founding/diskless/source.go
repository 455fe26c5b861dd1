package diskless

import (
	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// A Source is the evidence by which candidates find their cluster, or may found one.
// Package witness has one. It reads the Facts of its Node, and passes each Status to Node.Accept.
type Source interface {
	// News returns the part of a Stamp that comes from the evidence.
	News() News
	// Describe completes the candidate's own Status.
	Describe(now Time, own *Status)
	// Observed records that Facts.Member is new.
	Observed(now Time)
	// NextID returns a CandidateID that was never used, and drops all that was promised under the present one.
	NextID() CandidateID

	// Policy returns how a leader chooses the voters.
	Policy() Policy
	// Admits reports whether a leader may give a vote to a candidate. If not, the cluster counts as whole without it.
	Admits(r *Report) bool
	// Expects reports whether a candidate is starting that could succeed a last voter.
	Expects(now Time) bool

	// Readiness returns what the evidence has against the candidate's State. It is never Ready without a leader.
	Readiness(now Time) (State, string)
	// FindsNoCluster reports whether a deploy has no cluster to protect at this moment.
	FindsNoCluster(now Time) bool
}

// News is the part of a Stamp that comes from a roster.
type News struct {
	Epoch         raft.NodeID
	Wants, Grants roster.Seconds // see PodStatus
	Revivals      int            // counts the renewals that have followed a gap
	Master        bool           // it is a member, and its steward holds a term
}

// A Policy is what a Source asks of a leader.
type Policy struct {
	Size           int  // how many voters the cluster wants
	Pairs          bool // of two candidates, both vote
	DropsUnhealthy bool // one of two voters that is unhealthy leaves even without a successor

	Epoch raft.NodeID // for the View
}
