package diskless

import (
	"cmp"
	"maps"
	"slices"

	"veche/raft"
)

// Local is the state of a candidate's member.
type Local struct {
	raft.Status
	At       raft.Time // on the clock of Status
	Opened   bool      // its store has begun above the date and the Seat's Floor
	Revision int64     // of its store
	Applied  raft.Index
	Blocks   bool // all writes wait, and it is the only member that is stuck
}

// office is what a leader knows of the other candidates. It lasts for one Raft term.
type office struct {
	term      raft.Term // 0 unless it leads
	since     Time
	viewed    Time // when it made its latest View
	leaving   Time // since when it has wanted to leave, or 0
	informed  bool // the candidates have had the time to report
	huddled   Time // since when a majority has been on one machine, or 0
	reports   map[CandidateID]*report
	added     map[raft.NodeID]Time // when it first saw each member
	unreached map[string]string    // why the latest Call to an address has failed
}

// A report is the latest Status of a candidate.
type report struct {
	Status
	first, last Time
	leaving     Time // when it first wanted to leave, or 0
	reached     bool // a Call has found it at its address
}

func (o *office) note(now Time, c *Status) {
	if o.term == 0 {
		return
	}
	r := o.reports[c.ID]
	if r == nil {
		r = &report{first: now}
		o.reports[c.ID] = r
	}
	wish := max(r.Wish, c.Wish) // Statuses may overtake each other
	if wish == Leave {
		r.leaving = cmp.Or(r.leaving, now)
	}
	r.Status, r.last = Status{
		Answer: c.Answer, Name: c.Name, Addr: c.Addr, Age: c.Age, Joiner: c.Joiner, Able: c.Able, Guest: c.Guest,
		Ails: c.Ails, Settled: c.Settled, Wish: wish,
	}, now
	r.Place, r.Shy, r.Unlisted, r.Pod = c.Place, c.Shy, c.Unlisted, c.Pod
}

// knows reports whether the candidate at an address has reported recently.
func (o *office) knows(now Time, addr string) bool {
	for _, r := range o.reports {
		if r.Addr == addr && now-r.last <= contactMax {
			return true
		}
	}
	return false
}

// succeeded reports whether another CandidateID has appeared at a member's address. That member will not start then.
func (o *office) succeeded(m raft.Member) bool {
	for _, r := range o.reports {
		if r.Addr == m.PeerAddr && raft.NodeID(r.ID) != m.ID && r.first > o.added[m.ID] {
			return true
		}
	}
	return false
}

// newcomers returns the addresses of some candidates that report, but are not known to accept connections.
func (o *office) newcomers() (addrs []string) {
	for _, r := range o.reports {
		if r.Addr != "" && (!r.Settled && !r.reached || o.unreached[r.Addr] != "") {
			addrs = append(addrs, r.Addr)
		}
	}
	slices.SortFunc(addrs, func(a, b string) int { return cmp.Or(cmp.Compare(o.unreached[a], o.unreached[b]), cmp.Compare(a, b)) })
	addrs = slices.Compact(addrs)
	return addrs[:min(len(addrs), newcomersMax)]
}

// called records the reply to a Call.
func (o *office) called(reply Reply) {
	if r := o.reports[reply.Status.ID]; r != nil {
		r.reached = true
		delete(o.unreached, reply.Addr)
		return
	}
	for _, r := range o.reports {
		if r.Addr == reply.Addr && reply.Status.ID == 0 {
			o.unreached[reply.Addr] = reply.Error
		}
	}
}

// Observe records the state of the member. The caller does so before each other call, and whenever that state has changed.
func (n *Node) Observe(now Time, m Local) {
	n.member, n.revision = m, max(n.revision, m.Revision)
	if n.Pod != nil {
		n.observePod(now)
	}
	committed := m.ConfigIndex <= m.Commit && len(m.Config.Outgoing) == 0
	n.noteMembers(&m.Config, m.ConfigIndex, false)
	leader, known := m.Config.Member(m.Leader)
	if n.followed = known && m.Opened && m.Leader != m.Self; n.followed {
		n.leader = leader.PeerAddr
	}
	if m.Role != raft.Leader || !m.Opened {
		n.office = office{}
		return
	}
	if n.office.term != m.Term {
		n.office = office{
			term: m.Term, since: now,
			reports: map[CandidateID]*report{}, added: map[raft.NodeID]Time{}, unreached: map[string]string{},
		}
	}
	if n.wish == Leave {
		n.office.leaving = cmp.Or(n.office.leaving, now)
	}
	unheard := func(id raft.NodeID) bool { return id != m.Self && n.office.reports[CandidateID(id)] == nil }
	n.office.informed = n.office.informed || now-n.office.since > contactMax ||
		n.gathered(now) && !slices.ContainsFunc(m.Config.Voters, unheard)
	maps.DeleteFunc(n.office.reports, func(_ CandidateID, r *report) bool { return now-r.last > contactMax })
	maps.DeleteFunc(n.office.unreached, func(addr, _ string) bool { return !n.office.knows(now, addr) })
	maps.DeleteFunc(n.office.added, func(id raft.NodeID, _ Time) bool { _, member := m.Config.Member(id); return !member })
	for _, x := range m.Config.Members {
		n.office.added[x.ID] = cmp.Or(n.office.added[x.ID], now)
	}
	old := &n.view
	same := old.Cluster == m.Cluster && old.Term == m.Term && slices.Equal(old.Config.Voters, m.Config.Voters) && slices.Equal(old.Config.Learners, m.Config.Learners)
	if committed && !same {
		v := View{Cluster: m.Cluster, Term: m.Term, Index: m.ConfigIndex, Leader: m.Self, Config: m.Config.Clone(), Revision: m.Revision, Size: n.size(), List: old.List, Epoch: n.desk.known.Epoch}
		if n.Delay == 0 && n.Seeds == nil {
			v.List = n.listing
		}
		if v.after(old) {
			n.office.viewed = now
			n.adopt(&v)
		}
	}
	if n.leads(now) {
		n.heard, n.leaderAt = now, n.addr
		n.search.rest()
	}
}

// size returns how many voters this candidate wants.
func (n *Node) size() int {
	switch {
	case n.Seeds != nil && n.view.Size != 0:
		return n.view.Size
	case n.Expect >= votersMax:
		return votersMax
	case n.onTwoMachines():
		return 2
	}
	return 3
}

func (n *Node) leads(now Time) bool {
	_, runs := n.Duty(now)
	return runs && n.office.term != 0 && n.member.Confirmed && n.view.Cluster == n.member.Cluster && n.view.Term == n.office.term
}

// gathered reports whether a leader has had the time to hear of all candidates.
func (n *Node) gathered(now Time) bool { return now-n.office.since >= gatherTime }

// Upkeep returns the change of members that a leader is to make next, or nil. Raft may refuse it.
func (n *Node) Upkeep(now Time) []raft.Change {
	if m := &n.member; !n.leads(now) || m.ConfigIndex > m.Commit || len(m.Config.Outgoing) > 0 {
		return nil
	}
	members, spares := n.sitters(now), n.spares()
	if len(n.member.Config.Voters) > n.size() {
		members = crowdedFirst(members)
	}
	next, moves := n.spread(now, members, spares)
	if !moves {
		next = upkeep(members, n.successors(members, spares), n.sizeAmong(len(members)+len(spares)), n.gathered(now))
	}
	// Raft changes only one voter at a time while it does not know the feature level of each.
	// It never learns that of a founder which has died before the first election.
	if len(next) > 1 && next[0].Kind != raft.ChangeAddLearner && n.member.Config.Level() < raft.LevelJoint {
		return next[:1]
	}
	return next
}

// sitters returns the members, with the leader last.
func (n *Node) sitters(now Time) (all []sitter) {
	m := &n.member
	listedWaits := slices.ContainsFunc(n.spares(), func(x raft.Member) bool { return !n.joiner(x.ID) }) ||
		slices.ContainsFunc(m.Config.Learners, func(id raft.NodeID) bool { return !n.joiner(id) })
	for _, p := range m.Peers {
		if x, member := m.Config.Member(p.ID); member {
			s := sitter{id: p.ID, votes: slices.Contains(m.Config.Voters, p.ID), caughtUp: p.CaughtUp}
			silence := now - max(n.office.added[p.ID], n.answered(now, p))
			s.silent = silence > max(silenceMin, 2*millis(m.ElectionMax))
			s.overdue = !s.votes && (silence > patience || n.office.succeeded(x))
			if r := n.office.reports[CandidateID(p.ID)]; r != nil {
				s.wish, s.overdue = wishOf(r.Wish, r.Ails), s.overdue || mustGo(now, r.leaving)
				s.unlisted, s.place, s.placed = r.Unlisted, r.Place, true
			}
			if n.Pod != nil && s.votes && s.silent && silence > patience {
				s.wish = Leave // two voters outlast a pause, and either can begin again alone
			}
			all = append(all, s)
		}
	}
	all = append(all, sitter{
		id: m.Self, votes: true, wish: wishOf(n.wish, n.ailment != "" || n.unlisted()), overdue: mustGo(now, n.office.leaving),
		unlisted: n.unlisted(), place: n.place(), placed: true,
	})
	dismissUnlisted(all)
	n.dismissAiling(all)
	if at := slices.IndexFunc(all, func(s sitter) bool { return s.votes && n.joiner(s.id) }); at >= 0 && listedWaits {
		all[at].wish = max(all[at].wish, Retire) // only listed voters can begin again
	}
	return all
}

func mustGo(now, leaving Time) bool { return leaving != 0 && now-leaving >= successorMax }

func wishOf(w Wish, ails bool) Wish {
	if ails {
		return max(w, Retire)
	}
	return w
}

func (n *Node) joiner(id raft.NodeID) bool {
	if id == n.member.Self {
		return n.Seeds != nil
	}
	r := n.office.reports[CandidateID(id)]
	return r != nil && r.Joiner
}

// answered returns when a member last answered its leader, or 0.
func (n *Node) answered(now Time, p raft.PeerStatus) Time {
	if p.LastContact == 0 {
		return 0
	}
	return now - millis(raft.Duration(n.member.At-p.LastContact))
}

func millis(d raft.Duration) Time { return Time(d / raft.Millisecond) }

// spares returns the candidates that could become members. The youngest is first, since a deploy replaces it last. Joiners come last.
func (n *Node) spares() (spares []raft.Member) {
	order := func(a, b *report) int {
		return cmp.Or(cmp.Compare(rank(a.Joiner), rank(b.Joiner)), cmp.Compare(a.Age-a.last, b.Age-b.last),
			cmp.Compare(a.ID, b.ID))
	}
	taken := map[string]bool{n.addr: true}
	for _, r := range slices.SortedFunc(maps.Values(n.office.reports), order) {
		_, member := n.member.Config.Member(raft.NodeID(r.ID))
		used := member || slices.Contains(n.member.Config.Removed, raft.NodeID(r.ID))
		fit := r.Able && !r.Ails && n.lists(r.Addr) && n.office.unreached[r.Addr] == ""
		if fit && r.Guest && r.Wish == Stay && !used && !taken[r.Addr] && !n.distrusts(r) {
			spares, taken[r.Addr] = append(spares, r.member()), true
		}
	}
	return spares
}

func rank(last bool) int {
	if last {
		return 1
	}
	return 0
}

// wholeWithout reports whether the cluster has all its voters, and each has answered since a spare first reported.
// A voter that was killed before that spare started can then no longer be among them.
func (n *Node) wholeWithout(now Time, spare CandidateID) bool {
	m, r := &n.member, n.office.reports[spare]
	full := len(m.Config.Voters) >= n.size() || len(m.Config.Voters) == 1 && len(n.spares()) < 2 && !n.pairs() || r != nil && n.distrusts(r)
	return r != nil && (r.reached || r.Settled) && len(m.Config.Members) == len(m.Config.Voters) && full &&
		!slices.ContainsFunc(n.sitters(now), func(s sitter) bool { return s.silent || s.wish == Leave }) &&
		!slices.ContainsFunc(m.Peers, func(p raft.PeerStatus) bool { return !p.Removed && n.answered(now, p) <= r.first })
}
