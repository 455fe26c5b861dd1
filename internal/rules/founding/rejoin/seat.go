package rejoin

import (
	"slices"

	"veche/raft"
)

// Millis is a number of milliseconds. As a moment it is above 0.
type Millis int64

// Never is the silence of a member that the present leader has not heard at all.
const Never Millis = -1

// A Member is what a leader says of one.
type Member struct {
	ID      raft.NodeID
	Name    string
	Learner bool
	Started bool
	Here    bool // it has this voter's listed address
	Silence Millis
}

// A Report is from a leader that a majority confirms, and whose configuration is committed.
type Report struct {
	Cluster  string
	Term     raft.Term
	Election Millis // its longest timeout
	Members  []Member
}

// A Voter is a listed one that knows no leader.
type Voter struct {
	Name  string
	TTL   Millis
	Local bool // its listed address is one of its own machine, at which it has the port

	// What its directory says.
	ID      raft.NodeID
	Cluster string // empty if it has none
	Pledged bool   // it has confirmed a list of founders, and does not know the outcome
	Refused bool   // a member has refused that directory

	term     raft.Term
	since    Millis // when it has first seen the leader of that term
	answered Millis // since when another server of its name has answered that leader, or 0
}

// An Action is what a voter does next.
type Action uint8

// The actions.
const (
	Stay  Action = iota // its directory is the current one
	Wait                // ask again
	Taken               // end, since another server has its name
	Clear               // remove the Learner, which is left from an earlier attempt
	Adopt               // start as the Learner, which has not started yet
	Add                 // add a learner, and start as that
)

// A Step is an Action, and the members that it is about. Old is 0 if the voter has had no seat.
type Step struct {
	Action       Action
	Old, Learner raft.NodeID
}

// Next returns what to do after a Report.
func (v *Voter) Next(now Millis, r *Report) Step {
	if r.Term != v.term {
		v.term, v.since, v.answered = r.Term, now, 0 // a new leader counts each silence from its start
	}
	isOwn := func(m Member) bool { // an empty directory has the id of the founder with its name
		return m.ID == v.ID && (v.Cluster == r.Cluster || v.Pledged || v.Cluster == "" && !m.Started)
	}
	if !v.Refused && slices.ContainsFunc(r.Members, isOwn) {
		return Step{Action: Stay} // the leader will reach it, and then admit or refuse its disk
	}
	var step Step
	var learner Member
	silent := true
	for _, m := range r.Members {
		switch {
		case m.Name != v.Name && !m.Here:
			continue
		case m.Learner:
			learner, step.Learner = m, m.ID
		default:
			step.Old = m.ID
		}
		silent = silent && (!m.Started && m.Learner || v.isGone(now, r, m))
	}
	if silent {
		v.answered = 0
	} else if v.answered == 0 {
		v.answered = now
	}
	switch {
	case !silent && now-v.answered > 2*v.TTL:
		step.Action = Taken
	case !silent:
		step.Action = Wait
	case step.Learner == 0:
		step.Action = Add
	case learner.Here && !learner.Started:
		step.Action = Adopt
	default:
		step.Action = Clear
	}
	return step
}

// isGone reports whether a member of the voter's name has been silent for long enough.
// Only one process has a port, so the one that has had this voter's has ended.
func (v *Voter) isGone(now Millis, r *Report, m Member) bool {
	silence, needed := m.Silence, v.TTL
	if silence == Never {
		silence = now - v.since
	}
	if v.Local && m.Here {
		needed = min(needed, r.Election)
	}
	return silence >= needed
}
