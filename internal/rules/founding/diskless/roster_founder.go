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

	parting    Time // of its first one as a last voter that leaves, or 0
	successors bool
}

// rest forgets the search for a cluster, since one serves.
func (s *survey) rest() { s.met, s.silent, s.wary, s.vacant, s.finding = 0, nil, false, false, "" }

// surveys reports whether a survey is due.
func (n *Node) surveys(now Time) bool {
	d := &n.desk
	switch {
	case now < d.quiet:
		return false
	case n.leads(now):
		return n.wish != Stay && len(n.member.Config.Members) == 1
	case n.seat != nil:
		return now-d.led >= surveyAfter
	}
	return n.wish == Stay && (n.leader == "" || !n.led(now))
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

// Respondents returns whom to ask in a survey, and for how long. It reports false if this candidate leaves the survey to others.
func (n *Node) Respondents(now Time, pods []roster.Pod) (addrs []string, limit Time, ok bool) {
	d, ahead := &n.desk, 0
	addrs = d.recorded()
	for _, p := range pods {
		if p.Addr != "" && !p.Ended && p.PodID != n.Pod.ID {
			addrs, ahead = append(addrs, p.Addr), ahead+rank(p.Marked && !p.Leaving && p.UID < n.Pod.ID.UID)
		}
	}
	n.crowd = len(addrs)
	if due := max(d.survey.asked, d.led) + Time(min(ahead-surveyorsMax+1, surveyorsMax))*surveyEveryMax; n.seat == nil && now < due {
		d.quiet = due
		return nil, 0, false
	}
	limit, d.survey.asked = min(max((now-d.led)/8, answerMin), answerMax), now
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
	if !n.surveys(max(now, d.quiet)) {
		return nil // a leader has appeared
	}
	d.quiet = now + min(max((now-d.led)/16, surveyEveryMin), surveyEveryMax)
	s := n.evidence(now, pods, replies)
	if n.leads(now) {
		d.quiet = now + surveyAfter
		n.noteSuccessors(now, s, replies)
		return nil
	}
	if n.pledges(now, s, append(slices.Clone(replies), Reply{Card: n.Card(now)})) {
		n.unseat()
		s = n.evidence(now, pods, replies)
	}
	o := s.Obstacle()
	d.survey.vacant, d.survey.finding = isVacant(o, s, replies), explainObstacle(o, s, replies)
	if o.Cause != roster.None || n.seat != nil || !fitToFound(n.Card(now)) || !s.Exists(s.Self) {
		return nil
	}
	n.unseat()
	r, _ := s.Found(n.podCard(now).Voter, n.Pod.TTL, n.revision, date)
	n.guest, d.claim = false, &r
	return &r
}

func fitToFound(c Card) bool { return c.Able && !c.Ails && c.Wish == Stay }

// evidence returns a Survey, and remembers the signs of a cluster that no Roster records.
func (n *Node) evidence(now Time, pods []roster.Pod, replies []Reply) *roster.Survey {
	own, s := &n.desk.survey, &roster.Survey{Roster: n.desk.read, Pods: pods, Self: n.Pod.ID}
	for _, r := range replies { // an address may have passed to another deployment
		if p := r.Card.Pod; p != nil && (s.Exists(p.Pod) || p.Epoch != 0 && p.Epoch == n.desk.known.Epoch || slices.Contains(n.Voters(), p.Pod)) {
			a := p.Answer
			a.Addr = cmp.Or(a.Addr, r.Addr) // it learns its address only from a working API server
			s.Answers = append(s.Answers, a)
		}
	}
	vanished := slices.ContainsFunc(own.silent, func(id roster.PodID) bool { return !s.Exists(id) })
	var foreign, silent []roster.PodID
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
	own.foreign, own.silent, own.wary = foreign, silent, own.wary || vanished || used || foreign != nil
	s.Answers = append(s.Answers, n.podCard(now).Answer)
	return s
}

// pledges reports whether the candidate gives up its Seat. That loses the stored values, so it must allow a founding.
// Safety does not rest on this rule.
func (n *Node) pledges(now Time, s *roster.Survey, replies []Reply) bool {
	own := &n.desk.survey
	if !hasMajority(replies, func(_, c *Card) bool { return !c.Ails }) {
		own.met = 0
	} else if own.met = cmp.Or(own.met, now); now-own.met < patience || hasMajority(replies, agrees) {
		return false // they are about to elect a leader
	}
	var willing []raft.NodeID
	for _, r := range replies {
		if p := r.Card.Pod; p != nil && p.Willing {
			willing = append(willing, p.ID)
		}
	}
	paused := now-own.asked > 2*answerMax // so the others may have answered in vain
	return n.willing(now) && !paused && s.Without(willing).Obstacle().Cause == roster.None &&
		slices.ContainsFunc(replies, func(r Reply) bool { return fitToFound(r.Card) && r.Card.Pod != nil && r.Card.Pod.Reads })
}

// agrees reports whether a healthy member has the same voters as another one, in a cluster that has served.
func agrees(own, c *Card) bool {
	return own.isMember() && !c.Ails && slices.Equal(c.Voters, own.Voters) && slices.Equal(c.Outgoing, own.Outgoing)
}
