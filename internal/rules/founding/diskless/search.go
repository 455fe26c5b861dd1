package diskless

import (
	"cmp"
	"slices"

	"veche/raft"
)

// search is the state of a candidate that knows no leader.
type search struct {
	roll      Roll
	met       Time   // since when all have answered, with a running majority that does not serve; 0 otherwise
	finding   string // of its own latest round
	trouble   string // why it has found no leader
	founding  *Founding
	foundedAt Time
	left      string   // a leader that has lost its Seat; its address may fall silent, and would delay each Search
	lonely    bool     // the founder has not answered
	turn      int      // the next address of the listing to try
	hint      string   // the leader of a View that was passed on without enough evidence
	surveyed  []string // the addresses of its latest round
	seats     bool     // a candidate has had a Seat in that round
	stall     stall
}

// rest ends a search, since there is a leader.
func (s *search) rest() {
	s.roll, s.met, s.finding, s.trouble, s.left = NewRoll(s.roll.cfg, s.roll.id), 0, "", "", ""
	s.stall = stall{}
}

// A Purpose is why a candidate asks others.
type Purpose uint8

// The purposes.
const (
	Follow Purpose = iota // ask the leader, which may wait for Hold
	Call                  // as the leader, ask new candidates, and listed ones that have not reported
	Search                // ask a few candidates for a leader
	Muster                // resolve the name, ask every listed address for Pledge, and call Round
)

// A Query is whom a candidate asks next. It passes each answer to Replied as it arrives, and then all to Done or Round.
type Query struct {
	Purpose Purpose
	To      []string // nil for Muster
}

// A Stamp changes when a Query is outdated, and when answers that wait must be sent.
type Stamp struct {
	Leader  string
	leads   bool
	cluster raft.ClusterID
	term    raft.Term
	index   raft.Index
	id      CandidateID
	wish    Wish
	able    bool
	founds  bool
	dropped bool
	pod     podStamp
}

// Outdated reports whether a Query that began at s is to be given up at a later Stamp.
func (s Stamp) Outdated(p Purpose, later Stamp) bool {
	if p == Muster { // which changes the founder's own CandidateID
		return later.Leader != ""
	}
	if p == Call { // a candidate that it cannot reach makes the leader change the members, before the Call has failed
		return !later.leads
	}
	return later != s
}

// Stamp returns the present Stamp.
func (n *Node) Stamp(now Time) Stamp {
	return Stamp{
		n.leader, n.leads(now), n.view.Cluster, n.view.Term, n.view.Index, n.candidate.ID(), n.wish,
		n.able(now), n.founds(), n.unlisted(), n.podStamp(),
	}
}

// Query returns whom to ask next.
func (n *Node) Query(now Time) Query {
	switch {
	case n.leads(now):
		listing := n.listing
		if n.Seeds != nil {
			listing = n.view.List
		}
		silent := slices.DeleteFunc(slices.Clone(listing), func(addr string) bool { return n.office.knows(now, addr) })
		to := append(n.office.newcomers(), n.strangers(silent)...)
		if hint := n.search.hint; hint != n.addr && slices.Contains(silent, hint) && !slices.Contains(to, hint) {
			to = append(to, hint)
		}
		return Query{Purpose: Call, To: to}
	case n.leader != "" && n.leader != n.addr:
		return Query{Purpose: Follow, To: []string{n.leader}}
	}
	n.leader = ""
	n.searches(now)
	var to []string
	for _, m := range n.view.Config.Members { // the learners may have replaced all voters
		if m.PeerAddr != n.search.left {
			to = append(to, m.PeerAddr)
		}
	}
	if n.Pod != nil && n.view.Epoch != n.desk.known.Epoch {
		to = nil
	}
	if n.heard == 0 || now-n.heard > contactMax { // until then, the voters are probably electing a leader
		if n.founds() {
			return Query{Purpose: Muster}
		}
		if to = slices.Concat(to, n.desk.recorded(), n.Seeds, n.view.List, n.listing[:min(1, len(n.listing))]); n.search.lonely {
			to = slices.Concat(to, n.strangers(n.listing), common([]string{n.search.hint}, n.listing))
		}
	}
	slices.Sort(to)
	to = slices.DeleteFunc(slices.Compact(to), func(addr string) bool { return addr == n.addr })
	return Query{Purpose: Search, To: to}
}

// founds reports whether this candidate calls the Rolls. Only the first one that is listed does, since rivals delay each other.
func (n *Node) founds() bool { return len(n.listing) > 0 && n.listing[0] == n.addr }

// Crowd returns about how many candidates there are.
func (n *Node) Crowd() int { return max(len(n.listing), cmp.Or(n.crowd, n.witness.pods)) }

// strangers returns a few of some addresses, and others the next time.
func (n *Node) strangers(addrs []string) (few []string) {
	for range min(strangersMax, len(addrs)) {
		if n.search.turn++; addrs[n.search.turn%len(addrs)] != n.addr {
			few = append(few, addrs[n.search.turn%len(addrs)])
		}
	}
	return few
}

// Done records the replies to a Query other than Muster, unless it was outdated.
func (n *Node) Done(e Query, replies []Reply) {
	for _, r := range replies {
		if r.Refused {
			n.witness.refusedAt(r.Addr)
		}
	}
	switch e.Purpose {
	case Follow:
		n.unreached = replies[0].Status.Unreached
		n.settled = n.settled && (n.unreached == "" || n.seat != nil)              // the next leader must try too
		if r := replies[0]; n.leader == r.Addr && !r.Status.Leads && !n.followed { // otherwise it is asked again
			n.leader, n.search.trouble = "", silence(replies)
			if r.Status.ID != 0 && r.Status.Voters == nil {
				n.search.left = r.Addr
			}
		}
	case Search:
		n.sight(replies)
		founder := slices.IndexFunc(replies, func(r Reply) bool { return r.Status.Finding != "" })
		if n.search.lonely, n.search.finding, n.search.trouble = founder < 0, "", n.withoutFounder(replies); founder >= 0 {
			n.search.trouble = replies[founder].Status.Finding
		}
	case Call:
		for _, r := range replies {
			if n.office.called(r); r.Foreign || r.Distrusted {
				n.record(r.Addr, Sighting{Wish: Leave, At: n.heard}) // it has no use for this cluster
			}
		}
	case Muster:
	}
	n.followed = false // a member that has stopped is not observed
}

// Pledge returns what a round over some addresses asks for, or 0. A pledge discards a member's data. So the
// previous round must have found these same addresses without a majority, and DNS must have repeated them.
func (n *Node) Pledge(addrs []string) RollID {
	if s := &n.search; !slices.Equal(addrs, s.surveyed) || s.seats && (!n.steady(n.answers.same) || len(common(n.listing, addrs)) < len(n.listing)) {
		return 0
	}
	return n.search.roll.Pledge()
}

// Round records the replies of all addresses that a query has listed, which was sent at the time asked.
func (n *Node) Round(asked, now Time, replies []Reply) {
	n.sight(replies)
	s := &n.search
	var answers []Answer
	s.surveyed, s.seats = nil, false
	for _, r := range replies {
		answers = append(answers, r.Status.Answer)
		s.surveyed, s.seats = append(s.surveyed, r.Addr), s.seats || r.Status.Voters != nil
	}
	outgrown := slices.ContainsFunc(replies, func(r Reply) bool { return r.Status.Outgrown })
	if n.mayServe(now, replies) || outgrown {
		answers = append(answers, Answer{Live: true})
	}
	waited := s.roll.pledges
	verdict, plan := s.roll.Round(asked, answers)
	n.noteVerdict(now, waited, verdict, replies)
	if verdict == Founded {
		s.founding, s.foundedAt, s.roll = n.foundingOf(plan, replies), now, NewRoll(n.Config, s.roll.id+1)
	}
	s.finding = n.describe(verdict, outgrown, now, replies)
	s.trouble = s.finding
}

// mayServe reports whether a majority of some cluster has answered, and is to be given time to elect a leader.
//
// If that majority agrees on the voters of a cluster that has served, it elects one as soon as its members reach each other.
// Otherwise it may never do so, since a founder, the opener or the voters of a later configuration are lost. Then patience ends the wait.
func (n *Node) mayServe(now Time, replies []Reply) bool {
	agreed := hasMajority(replies, func(own, c *Status) bool {
		_, served := n.view.Config.Member(raft.NodeID(own.ID))
		_, shown := own.View.Config.Member(raft.NodeID(own.ID))
		served = served || shown && own.View.after(&n.view) // the founder may not have adopted that View yet
		return served && slices.Equal(c.Voters, own.Voters) && slices.Equal(c.Outgoing, own.Outgoing)
	})
	stuck := !agreed && hasMajority(replies, func(_, c *Status) bool { return c.Able }) &&
		!slices.ContainsFunc(replies, func(r Reply) bool { return r.Status.ID == 0 || r.Status.Live })
	if !stuck {
		n.search.met = 0
		return hasMajority(replies, func(_, _ *Status) bool { return true })
	}
	n.search.met = cmp.Or(n.search.met, now)
	return now-n.search.met < patience
}

// hasMajority reports whether some candidate's own configuration has a majority of members that have answered, and that count.
func hasMajority(replies []Reply, counts func(own, c *Status) bool) bool {
	return slices.ContainsFunc(replies, func(r Reply) bool {
		config := raft.Configuration{Voters: r.Status.Voters, Outgoing: r.Status.Outgoing}
		return config.Voters != nil && config.Majority(func(id raft.NodeID) bool {
			return slices.ContainsFunc(replies, func(o Reply) bool {
				return raft.NodeID(o.Status.ID) == id && o.Status.Voters != nil && counts(&r.Status, &o.Status)
			})
		})
	})
}

// foundingOf chooses the voters of a Plan. Any of the pledged candidates will do, so it takes those that can run a member,
// and others at each Roll: a founding needs all its voters, and one of them may be broken for good.
func (n *Node) foundingOf(p Plan, replies []Reply) *Founding {
	var statuses []Status
	for _, r := range replies {
		if !slices.ContainsFunc(statuses, func(c Status) bool { return c.ID == r.Status.ID }) {
			r.Status.Addr = cmp.Or(r.Status.Addr, r.Addr)
			statuses = append(statuses, r.Status)
		}
	}
	byID := func(a, b Status) int { return cmp.Compare(a.ID, b.ID) }
	slices.SortFunc(statuses, byID)
	turn := int(uint64(p.Roll) % uint64(len(statuses)))
	statuses = slices.Concat(statuses[turn:], statuses[:turn])
	unfit := func(c Status) int { return rank(!c.Able || c.Ails || c.Wish != Stay) }
	slices.SortStableFunc(statuses, func(a, b Status) int { return cmp.Compare(unfit(a), unfit(b)) })
	if last := n.search.founding; last == nil || n.view.Revision >= last.Floor { // after a failure, the best Place may be the broken one's
		statuses = apart(statuses, nil, func(c Status) (int, Place) { return unfit(c), c.Place })
	}

	f := &Founding{Plan: Plan{Roll: p.Roll}, Floor: n.revision + revisionMargin}
	for _, c := range slices.SortedFunc(slices.Values(statuses[:len(p.Voters)]), byID) {
		f.Voters = append(f.Voters, c.ID)
		f.Config.Members, f.Config.Voters = append(f.Config.Members, c.member()), append(f.Config.Voters, raft.NodeID(c.ID))
	}
	return f
}
