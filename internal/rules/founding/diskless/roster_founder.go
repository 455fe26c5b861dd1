package diskless

import (
	"cmp"
	"slices"

	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// survey is what a candidate keeps from one roster.Survey to the next.
type survey struct {
	asked   Time           // when it began to ask in the latest one
	met     Time           // since when a majority has answered without a leader, or 0
	foreign []roster.PodID // pods whose latest answer has shown other settings
	silent  []roster.PodID // pods that had to answer on a blank Roster, and did not
	wary    bool
	vacant  bool // no cluster that this candidate could join can be running
	finding string
	blocked bool // by candidates without a timeout, so no wait helps
	doubts  bool // the list of pods may lack a member of an erased cluster

	elder    raft.NodeID // to which it leaves the founding, or 0
	deferred Time        // since when it does so, or 0

	parting           Time // of its first one as a last voter that leaves, or 0
	stays, successors bool // see noteSuccessors
}

// rest forgets the search for a cluster, since one serves.
func (s *survey) rest() {
	*s = survey{foreign: s.foreign, parting: s.parting, stays: s.stays, successors: s.successors}
}

// surveys reports whether a survey is due.
func (n *Node) surveys(now Time) bool {
	d := &n.desk
	switch {
	case now < d.quiet:
		return false
	case n.leads(now):
		return n.wish != Stay && len(n.member.Config.Members) == 1
	case n.timed() && !n.seeksEvidence(now):
		return false
	case n.seat != nil:
		return now-d.led >= surveyAfter
	}
	return n.wish == Stay && (!d.follows || now-d.led > 2*contactMax)
}

// willing reports whether the candidate may give up its cluster. A term can outlast any shorter time without a leader.
func (n *Node) willing(now Time) bool {
	return n.seat != nil && n.desk.reads(now) && now >= n.desk.pledgeAt()
}

func (d *desk) pledgeAt() Time { return d.led + 1000*Time(d.wants) }

// Voters returns the pods that the list for a survey must have, if they exist.
func (n *Node) Voters() (pods []roster.PodID) {
	for _, v := range n.desk.read.All() {
		if v.Pod.UID != "" && !slices.Contains(pods, v.Pod) {
			pods = append(pods, v.Pod)
		}
	}
	return pods
}

// Respondents returns whom to ask in a survey, and for how long. It reports false if a leader has appeared meanwhile.
// pods is nil if they were not listed.
func (n *Node) Respondents(now Time, pods []roster.Pod) (addrs []string, limit Time, ok bool) {
	d := &n.desk
	if d.listedAt = now; pods != nil && n.witnessed() {
		n.witness.pods = len(pods)
	}
	if !n.surveys(now) && !n.outwaited(now) {
		return nil, 0, false
	}
	all := !n.outwaited(now) || d.read.Blank()
	if all {
		addrs = d.recorded()
	}
	for _, p := range pods {
		if p.Addr != "" && !p.Ended && p.PodID != n.Pod.ID && (all || n.asksAfterDeadline(p)) {
			addrs = append(addrs, p.Addr)
		}
	}
	limit, d.survey.asked = min(max((now-d.led)/8, answerMin), answerMax), now
	if n.Deadline() != 0 {
		limit = answerMin // a silent pod costs only the timeout
	}
	if left := d.pledgeAt() + 1 - now; n.seat != nil && left > limit && left < 3*limit {
		limit = left // a silent voter would otherwise delay the pledge by a further survey
	}
	slices.Sort(addrs)
	return slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return addr == n.addr }), limit, true
}

// Surveyed records the pods that were listed after the latest Read, and the replies of the Respondents. date is in
// microseconds. If the result is not nil, the caller writes it in the place of what it has read, after it has seen to Duty.
func (n *Node) Surveyed(now Time, date int64, pods []roster.Pod, replies []Reply) *roster.Roster {
	d := &n.desk
	expired := n.outwaited(now)
	if !n.surveys(max(now, d.quiet)) && !expired {
		return nil // a leader has appeared
	}
	if d.quiet = now + min(max((now-d.led)/16, surveyEveryMin), surveyEveryMax); n.seat == nil {
		d.quiet = max(d.quiet, now+Time(len(replies))*surveyEach)
	}
	s := n.evidence(now, pods, replies)
	if n.leads(now) && !expired {
		d.quiet = now + min(max(now-cmp.Or(d.survey.parting, now), surveyEveryMin), surveyAfter)
		n.noteSuccessors(now, s, replies)
		return nil
	}
	if n.pledges(now, s, append(slices.Clone(replies), Reply{Status: n.Status(now)})) {
		n.unseat()
		s = n.evidence(now, pods, replies)
	}
	o := s.Obstacle()
	d.survey.vacant, d.survey.finding = isVacant(o, s, replies), explainObstacle(o, s, replies, now-d.led)
	d.survey.blocked = o.Cause == roster.Foreign || o.Cause != roster.None && expired
	fit := fitToFound(n.Status(now)) && n.sound(now) && (s.Exists(s.Self) || n.witnessed())
	if o.Cause != roster.None || n.seat != nil || !fit {
		if d.survey.elder = 0; n.timed() {
			n.restAfter(now, s)
		}
		return nil
	}
	if !expired && n.defers(now, replies) {
		return nil
	}
	n.unseat()
	r, _ := s.Found(n.podStatus(now).Voter, n.Pod.TTL, n.revision, date)
	n.guest, d.claim = false, &r
	return &r
}

// defers reports whether a candidate that has restarted leaves the founding to an older one, for a while. A founder is the
// only voter until it serves. So one that keeps crashing would otherwise block the others, and found again at each start.
func (n *Node) defers(now Time, replies []Reply) bool {
	s, age := &n.desk.survey, now-n.started+seniority
	before := s.elder
	s.elder = 0
	for _, r := range replies {
		if p := r.Status.Pod; p != nil && fitToFound(r.Status) && r.Status.Age > age {
			s.elder, age = p.ID, r.Status.Age
		}
	}
	restarted := n.desk.restarted || slices.Contains(n.Voters(), n.Pod.ID)
	if s.deferred = cmp.Or(s.deferred, now); !restarted || now-s.deferred >= patience {
		s.elder = 0
	}
	if s.elder != before {
		n.desk.quiet = now // the next survey tells that candidate
	}
	return s.elder != 0
}

func fitToFound(c Status) bool { return c.Able && !c.Ails && c.Wish == Stay }

// evidence returns a Survey, and remembers the signs of a cluster that no Roster records.
func (n *Node) evidence(now Time, pods []roster.Pod, replies []Reply) *roster.Survey {
	pods = slices.Clone(pods)
	for i, p := range pods { // a guard for those who move from DNS without deploying the label first
		pods[i].Marked = p.Marked || p.Hinted && !slices.ContainsFunc(replies, func(r Reply) bool { return r.Addr == p.Addr && r.Refused })
	}
	own, s := &n.desk.survey, &roster.Survey{Roster: n.desk.read, Pods: pods, Self: n.Pod.ID}
	if n.witnessed() {
		s.Timeout, s.Expired, s.Unlisted = n.Pod.Timeout, n.outwaited(now), pods == nil
		s.Abandoned = n.abandoned()
		s.TTL = max(n.desk.known.TTL, n.desk.known.Wait, n.desk.wants)
	}
	for _, r := range replies { // an address may have passed to another deployment
		p := r.Status.Pod
		if p != nil && (s.Exists(p.Pod) || p.Epoch != 0 && p.Epoch == n.desk.known.Epoch ||
			slices.Contains(n.Voters(), p.Pod)) {
			a := p.Answer
			a.Addr = cmp.Or(a.Addr, r.Addr) // it learns its address only from a working API server
			s.Answers = append(s.Answers, a)
		}
	}
	vanished := slices.ContainsFunc(own.silent, func(id roster.PodID) bool { return !s.Exists(id) })
	var foreign, silent []roster.PodID
	if pods == nil {
		foreign = own.foreign // for the next list
	}
	for _, p := range pods {
		switch {
		case p.Ended, p.PodID == s.Self, slices.ContainsFunc(s.Answers, func(a roster.Answer) bool { return a.Pod == p.PodID }):
		case slices.Contains(own.foreign, p.PodID), slices.ContainsFunc(replies, func(r Reply) bool { return r.Addr == p.Addr && r.Foreign }):
			foreign, s.Foreign = append(foreign, p.PodID), append(s.Foreign, p.Addr)
		case s.Roster.Blank() && s.Needs(p):
			silent = append(silent, p.PodID)
		}
	}
	used := s.Roster.Blank() && slices.ContainsFunc(s.Answers, func(a roster.Answer) bool { return a.Live })
	used = used || s.Roster.Blank() && slices.ContainsFunc(pods, func(p roster.Pod) bool { return p.Reborn && s.Needs(p) })
	if own.doubts = own.doubts || vanished || used; n.timed() {
		s.Unlisted = s.Unlisted || (own.doubts || n.knowsHolder()) && s.Roster.Blank()
	}
	own.foreign, own.silent, own.wary = foreign, silent, own.wary || foreign != nil || own.doubts && !n.timed()
	s.Answers = append(s.Answers, n.podStatus(now).Answer)
	return s
}

// pledges reports whether the candidate gives up its Seat. That loses the stored values, so it must allow a founding.
// Safety does not rest on this rule.
func (n *Node) pledges(now Time, s *roster.Survey, replies []Reply) bool {
	own := &n.desk.survey
	if n.seat != nil && s.Obstacle().Cause == roster.None {
		return true // the others' ends have already ended the cluster
	}
	if !hasMajority(replies, func(_, c *Status) bool { return !c.Ails }) {
		own.met = 0
	} else if own.met = cmp.Or(own.met, now); now-own.met < patience || hasMajority(replies, agrees) {
		return false // they are about to elect a leader
	}
	var willing []raft.NodeID
	for _, r := range replies {
		if p := r.Status.Pod; p != nil && p.Willing {
			willing = append(willing, p.ID)
		}
	}
	paused := now-own.asked > 2*answerMax // so the others may have answered in vain
	return n.willing(now) && !paused && s.Without(willing).Obstacle().Cause == roster.None &&
		slices.ContainsFunc(replies, func(r Reply) bool {
			return fitToFound(r.Status) && r.Status.Pod != nil && r.Status.Pod.Reads
		})
}

// agrees reports whether a healthy member has the same voters as another one, in a cluster that has served.
func agrees(own, c *Status) bool {
	return own.isMember() && !c.Ails && slices.Equal(c.Voters, own.Voters) && slices.Equal(c.Outgoing, own.Outgoing)
}
