package witness

import (
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
)

// An Action is what a candidate has to do with the witness. Each begins with a read of the Roster, unless it SkipsRead.
type Action uint8

// The actions.
const (
	Rest   Action = iota // nothing
	Look                 // only read
	Record               // as the leader, have a majority confirm it, and call Entry
	Survey               // list the pods, ask those of Respondents, and call Surveyed
	Secede               // call Secession
)

// pace keeps the surveys of a candidate apart. There may be hundreds of candidates without a leader.
// So they only read the Roster, and list the pods only if a founding may follow.
type pace struct {
	quiet   Time // it makes no survey before then, until the Deadline
	retryAt Time // the same after the Deadline
	follows bool // it has not had to search since it last heard of a leader
}

// Action returns what is due. The caller asks again after the read, which may change it.
func (n *Node) Action(now Time) Action {
	switch {
	case n.readAt == 0, n.claim != nil:
		return Look
	case n.secedes(now):
		return Secede
	case n.stranded(now) && n.readAt <= n.ledAt+n.secedeAfter():
		return Look // the pair may be newer than its latest read
	case n.waitedOut(now):
		return Survey
	case n.unrecorded(now), n.renewalDue(now):
		return Record
	case n.surveys(now):
		return Survey
	case n.looks(now):
		return Look
	}
	return Rest
}

// looks reports whether a candidate that has nothing else to do reads the Roster.
func (n *Node) looks(now Time) bool {
	switch age := now - n.readAt; {
	case n.stale && age >= rereadMin:
		return true
	case n.Seat != nil:
		return age >= lookEvery
	case !n.needsEvidence():
		return n.watches(now)
	default:
		return age >= lookEvery
	}
}

// watches reports whether a candidate without a Seat, which may have to wait out the Roster, is to read it now.
func (n *Node) watches(now Time) bool {
	pause := watchStanding + Time(n.ID%diskless.CandidateID(watchSpread))
	if n.changed && n.Crowd() <= fewWatchers {
		pause = watchRenewed
	}
	return n.watching(now) && now-n.readAt >= pause
}

// watching reports whether the candidate reads the Roster every few seconds.
func (n *Node) watching(now Time) bool {
	return n.Seat != nil || n.unserved(now) || n.failure != ""
}

// surveys reports whether a survey is due before the Deadline.
func (n *Node) surveys(now Time) bool {
	switch {
	case now < n.pace.quiet:
		return false
	case n.Leads():
		return n.DesiredRole != diskless.Stay && n.Last() // it looks for a successor
	case !n.needsEvidence() && !n.seeksEvidence(now):
		return false
	case n.Seat != nil:
		return now-n.ledAt >= surveyAfter
	case n.DesiredRole != diskless.Stay:
		return false
	}
	return !n.pace.follows || now-n.ledAt > 2*diskless.ContactMax
}

// seeksEvidence reports whether a survey before the Deadline is of use.
func (n *Node) seeksEvidence(now Time) bool {
	switch at := n.Deadline(); {
	case at != 0 && at-now < answerMin:
		return false // it would delay a founding that needs no evidence
	case n.read.Pairs(n.seatID()):
		return false // it would delay a secession
	case n.Seat != nil, n.inVotersPod():
		return true // the evidence comes from the voters' pods, so the candidates there suffice to gather it
	}
	return n.read.Vacant() || n.counts(now)
}

// counts reports whether the candidate lists the pods to learn how many wait, since it reaches no leader that tells it.
func (n *Node) counts(now Time) bool {
	return n.Crowd() == 0 && n.listedAt == 0 && n.labelled && now-n.Started > diskless.ContactMax
}

// turn returns how long this one of some candidates waits, so that they do not all act at once.
func (n *Node) turn(crowd int) Time { return Time(n.ID%diskless.CandidateID(1+crowd)) * surveyEach }

// pauseSurveys sets the time of the next survey, after one that has asked some candidates.
func (n *Node) pauseSurveys(now Time, asked int) {
	n.pace.quiet = now + min(max((now-n.ledAt)/16, surveyEveryMin), surveyEveryMax)
	if n.Seat == nil {
		n.pace.quiet = max(n.pace.quiet, now+Time(asked)*surveyEach)
	}
}

// restAfter records a survey that has founded nothing. The pause before the next list grows with the wait,
// and the faster the more pods there are.
func (n *Node) restAfter(now Time, s *roster.Survey) {
	if n.needsEvidence() {
		return
	}
	pods := Time(max(len(s.Pods), 2))
	pause := min(max((now-n.watch.Since())*pods/fewWatchers, pods*surveyEach), n.own.Timeout)
	if n.Seat == nil && s.Roster.Vacant() {
		n.pace.quiet = max(n.pace.quiet, now+pause)
	}
	if s.Expired {
		n.pace.retryAt = now + max(min(now-n.Deadline(), watchStanding), lateAfter, Time(len(s.Pods))*surveyEach)
	}
}
