package diskless

import (
	"slices"

	"veche/internal/rules/founding/roster"
)

// What a candidate with a timeout asks of the witness while no leader renews. There may be hundreds of such candidates.
// So they only read the Roster, and list the pods only if a founding may follow.

// Deadline returns when the candidate may found a cluster without evidence, unless the Roster changes. It may be 0.
func (n *Node) Deadline() Time {
	if !n.witnessed() {
		return 0
	}
	w, d := &n.witness, &n.desk
	at := w.watch.Deadline(&d.read, &d.known, max(n.Pod.Timeout, w.rivalFor))
	if at == 0 {
		return 0
	}
	if n.seat == nil {
		at += Time(n.candidate.ID()%CandidateID(1+n.Crowd())) * surveyEach // the others find the first one's cluster
	}
	if w.unfit {
		at += watchStanding + watchSpread // so that a healthy candidate is first
	}
	return max(at, w.served+writesFailMax)
}

// expired reports whether the Deadline has passed.
func (n *Node) expired(now Time) bool {
	at := n.Deadline()
	return at != 0 && now >= at
}

// outwaited reports whether a survey is due since the Deadline has passed.
func (n *Node) outwaited(now Time) bool {
	return n.expired(now) && now >= n.witness.retryAt && n.wish == Stay
}

// unserved reports whether no leader has lately said that it renews.
func (n *Node) unserved(now Time) bool {
	return n.witness.served == 0 || now-n.witness.served > servedFor
}

// watches reports whether a candidate without a Seat is to read the Roster now.
func (n *Node) watches(now Time) bool {
	w := &n.witness
	pause := watchStanding + Time(n.candidate.ID()%CandidateID(watchSpread))
	if w.changed && n.Crowd() <= fewWatchers {
		pause = watchRenewed
	}
	return n.Watching(now) && now-n.desk.readAt >= pause
}

// seeksEvidence reports whether a survey before the Deadline is of use. Evidence against a cluster comes from the
// pods of its voters, so the candidates there suffice to gather it.
func (n *Node) seeksEvidence(now Time) bool {
	d := &n.desk
	if at := n.Deadline(); at != 0 && at-now < answerMin || d.read.Pairs(n.seatID()) {
		return false // it would delay a founding that needs no evidence, or a secession
	}
	return n.seat != nil || d.read.Blank() || d.read.Closed || slices.Contains(n.Voters(), n.Pod.ID) || n.counts(now)
}

// counts reports whether the candidate lists the pods to learn how many wait, since it reaches no leader that tells it.
func (n *Node) counts(now Time) bool {
	return n.Crowd() == 0 && n.desk.listedAt == 0 && n.desk.labelled && now-n.started > contactMax
}

// Lists reports whether the survey that is due begins with a list of the pods.
func (n *Node) Lists(now Time) bool {
	d := &n.desk
	if !n.witnessed() {
		return true
	}
	return d.labelled && (d.read.Timeout == 0 || d.read.Closed || n.expired(now) || n.leads(now) || n.counts(now))
}

// knowsHolder reports whether the candidate knows who has held a witness that is blank.
// No list of pods shows that gone.
func (n *Node) knowsHolder() bool {
	return n.witness.rival != "" || !n.desk.known.Blank() && !n.desk.known.Closed
}

// abandoned returns Survey.Abandoned. A process counts its ids up.
func (n *Node) abandoned() bool {
	founder := CandidateID(n.desk.read.Epoch)
	return founder >= n.witness.seatless && founder < n.candidate.ID()
}

// asksAfterDeadline reports whether a pod must be asked once a Roster with a timeout has expired. Only the answer of a
// candidate with other settings could matter then, and a silent pod would delay the founding.
func (n *Node) asksAfterDeadline(p roster.Pod) bool {
	return !slices.Contains(n.Voters(), p.PodID) && (p.Template == "" || p.Template != n.desk.template)
}

// restAfter records a survey that has founded nothing. The pause before the next list grows with the wait,
// and the faster the more pods there are.
func (n *Node) restAfter(now Time, s *roster.Survey) {
	w, d := &n.witness, &n.desk
	pods := Time(max(len(s.Pods), 2))
	pause := min(max((now-w.watch.Since())*pods/fewWatchers, pods*surveyEach), n.Pod.Timeout)
	if n.seat == nil && (s.Roster.Blank() || s.Roster.Closed) {
		d.quiet = max(d.quiet, now+pause)
	}
	if s.Expired {
		w.retryAt = now + max(min(now-n.Deadline(), watchStanding), lateAfter, Time(len(s.Pods))*surveyEach)
	}
}

// sound reports whether the candidate's disk works. One that swaps and then hangs costs the others a timeout.
func (n *Node) sound(now Time) bool {
	return !n.witnessed() || n.witness.tested != 0 && now-n.witness.tested <= testedFor
}
