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

// A PeerTable is what a leader knows of the other candidates. It lasts for one Raft term.
type PeerTable struct {
	term      raft.Term // 0 unless it leads
	Since     Time
	viewed    Time // when it made its latest View
	Leaving   Time // since when it has wanted to leave, or 0
	Informed  bool // the candidates have had the time to report
	huddled   Time // since when a majority has been on one machine, or 0
	Reports   map[CandidateID]*Report
	added     map[raft.NodeID]Time // when it first saw each member
	Unreached map[string]string    // why the latest Call to an address has failed
}

// A Report is the latest Status of a candidate.
type Report struct {
	Status
	first, Last Time // when the first and the latest one arrived
	leaving     Time // when it first wanted to leave, or 0
	reached     bool // a Call has found it at its address
}

func (o *PeerTable) note(now Time, c *Status) {
	if o.term == 0 {
		return
	}
	r := o.Reports[c.ID]
	if r == nil {
		r = &Report{first: now}
		o.Reports[c.ID] = r
	}
	desiredRole := max(r.DesiredRole, c.DesiredRole) // Statuses may overtake each other
	if desiredRole == Leave {
		r.leaving = cmp.Or(r.leaving, now)
	}
	r.Status, r.Last = Status{
		Answer: c.Answer, Name: c.Name, Addr: c.Addr, Age: c.Age, Able: c.Able, Guest: c.Guest,
		Unhealthy: c.Unhealthy, Settled: c.Settled, DesiredRole: desiredRole,
	}, now
	r.Place, r.BackingOff, r.Pod = c.Place, c.BackingOff, c.Pod
}

// knows reports whether the candidate at an address has reported recently.
func (o *PeerTable) knows(now Time, addr string) bool {
	for _, r := range o.Reports {
		if r.Addr == addr && now-r.Last <= ContactMax {
			return true
		}
	}
	return false
}

// succeeded reports whether another CandidateID has appeared at a member's address. That member will not start then.
func (o *PeerTable) succeeded(m raft.Member) bool {
	for _, r := range o.Reports {
		if r.Addr == m.PeerAddr && raft.NodeID(r.ID) != m.ID && r.first > o.added[m.ID] {
			return true
		}
	}
	return false
}

// newcomers returns the addresses of some candidates that report, but are not known to accept connections.
func (o *PeerTable) newcomers() (addrs []string) {
	for _, r := range o.Reports {
		if r.Addr != "" && (!r.Settled && !r.reached || o.Unreached[r.Addr] != "") {
			addrs = append(addrs, r.Addr)
		}
	}
	slices.SortFunc(addrs, func(a, b string) int {
		return cmp.Or(cmp.Compare(o.Unreached[a], o.Unreached[b]), cmp.Compare(a, b))
	})
	addrs = slices.Compact(addrs)
	return addrs[:min(len(addrs), newcomersMax)]
}

// called records the reply to a Call.
func (o *PeerTable) called(reply Reply) {
	if r := o.Reports[reply.Status.ID]; r != nil {
		r.reached = true
		delete(o.Unreached, reply.Addr)
		return
	}
	for _, r := range o.Reports {
		if r.Addr == reply.Addr && reply.Status.ID == 0 {
			o.Unreached[reply.Addr] = reply.Error
		}
	}
}

// Observe records the state of the member. The caller does so before each other call, and whenever that state has
// changed.
func (n *Node) Observe(now Time, m Local) {
	n.Member, n.Revision = m, max(n.Revision, m.Revision)
	n.source.Observed(now)
	committed := m.ConfigIndex <= m.Commit && len(m.Config.Outgoing) == 0
	leader, known := m.Config.Member(m.Leader)
	if n.followed = known && m.Opened && m.Leader != m.Self; n.followed {
		n.leader = leader.PeerAddr
	}
	if m.Role != raft.Leader || !m.Opened {
		n.PeerTable = PeerTable{}
		return
	}
	if n.PeerTable.term != m.Term {
		n.PeerTable = PeerTable{
			term: m.Term, Since: now,
			Reports: map[CandidateID]*Report{}, added: map[raft.NodeID]Time{}, Unreached: map[string]string{},
		}
	}
	if n.DesiredRole == Leave {
		n.PeerTable.Leaving = cmp.Or(n.PeerTable.Leaving, now)
	}
	unheard := func(id raft.NodeID) bool { return id != m.Self && n.PeerTable.Reports[CandidateID(id)] == nil }
	n.PeerTable.Informed = n.PeerTable.Informed || now-n.PeerTable.Since > ContactMax ||
		n.gathered(now) && !slices.ContainsFunc(m.Config.Voters, unheard)
	maps.DeleteFunc(n.PeerTable.Reports, func(_ CandidateID, r *Report) bool { return now-r.Last > ContactMax })
	maps.DeleteFunc(n.PeerTable.Unreached, func(addr, _ string) bool { return !n.PeerTable.knows(now, addr) })
	maps.DeleteFunc(n.PeerTable.added, func(id raft.NodeID, _ Time) bool {
		_, member := m.Config.Member(id)
		return !member
	})
	for _, x := range m.Config.Members {
		n.PeerTable.added[x.ID] = cmp.Or(n.PeerTable.added[x.ID], now)
	}
	old := &n.view
	same := old.Cluster == m.Cluster && old.Term == m.Term && slices.Equal(old.Config.Voters, m.Config.Voters) &&
		slices.Equal(old.Config.Learners, m.Config.Learners)
	if committed && !same {
		policy := n.source.Policy()
		v := View{
			Cluster: m.Cluster, Term: m.Term, Index: m.ConfigIndex, Leader: m.Self, Config: m.Config.Clone(),
			Revision: m.Revision, Size: policy.Size, Epoch: policy.Epoch,
		}
		if v.After(old) {
			n.PeerTable.viewed = now
			n.adopt(&v)
		}
	}
	if n.Leads() {
		n.findLeader(now)
	}
}

// Leads reports whether the candidate is the leader of its View, and a majority follows it.
func (n *Node) Leads() bool {
	return n.Seat != nil && n.PeerTable.term != 0 && n.Member.Confirmed && n.view.Cluster == n.Member.Cluster &&
		n.view.Term == n.PeerTable.term
}

// gathered reports whether a leader has had the time to hear of all candidates.
func (n *Node) gathered(now Time) bool { return now-n.PeerTable.Since >= GatherTime }

// Upkeep returns the change of members that a leader is to make next, or nil. Raft may refuse it.
func (n *Node) Upkeep(now Time) []raft.Change {
	if m := &n.Member; !n.Leads() || m.ConfigIndex > m.Commit || len(m.Config.Outgoing) > 0 {
		return nil
	}
	members, spares, policy := n.sitters(now), n.spares(), n.source.Policy()
	if len(n.Member.Config.Voters) > policy.Size {
		members = crowdedFirst(members)
	}
	next, moves := n.spread(now, members, spares)
	if !moves {
		next = upkeep(members, n.successors(members, spares), policy.sizeAmong(len(members)+len(spares)), n.gathered(now))
	}
	// Raft changes only one voter at a time while it does not know the feature level of each.
	// It never learns that of a member which has died before it could report it.
	if len(next) > 1 && next[0].Kind != raft.ChangeAddLearner && n.Member.Config.Level() < raft.LevelJoint {
		return next[:1]
	}
	return next
}

// sitters returns the members, with the leader last.
func (n *Node) sitters(now Time) (all []sitter) {
	m, policy := &n.Member, n.source.Policy()
	for _, p := range m.Peers {
		if x, member := m.Config.Member(p.ID); member {
			s := sitter{id: p.ID, votes: slices.Contains(m.Config.Voters, p.ID), caughtUp: p.CaughtUp}
			silence := now - max(n.PeerTable.added[p.ID], n.Answered(now, p))
			s.silent = silence > max(SilenceMin, 2*Millis(m.ElectionMax))
			s.overdue = !s.votes && (silence > Timeout || n.PeerTable.succeeded(x))
			if r := n.PeerTable.Reports[CandidateID(p.ID)]; r != nil {
				s.desiredRole, s.overdue = desiredRoleOf(r.DesiredRole, r.Unhealthy), s.overdue || mustGo(now, r.leaving)
				s.place, s.placed = r.Place, true
			}
			if s.votes && s.silent && silence > Timeout {
				s.desiredRole = Leave // two voters outlast a pause, and either can begin again alone
			}
			all = append(all, s)
		}
	}
	all = append(all, sitter{
		id: m.Self, votes: true, desiredRole: desiredRoleOf(n.DesiredRole, n.Ailment != ""),
		overdue: mustGo(now, n.PeerTable.Leaving),
		place:   n.place(), placed: true,
	})
	if policy.DropsUnhealthy {
		n.dismissUnhealthy(all)
	}
	return all
}

func mustGo(now, leaving Time) bool { return leaving != 0 && now-leaving >= successorMax }

func desiredRoleOf(w DesiredRole, unhealthy bool) DesiredRole {
	if unhealthy {
		return max(w, Retire)
	}
	return w
}

// Answered returns when a member last answered its leader, or 0.
func (n *Node) Answered(now Time, p raft.PeerStatus) Time {
	if p.LastContact == 0 {
		return 0
	}
	return now - Millis(raft.Duration(n.Member.At-p.LastContact))
}

// Millis converts a duration of Raft.
func Millis(d raft.Duration) Time { return Time(d / raft.Millisecond) }

// spares returns the candidates that could become members. The youngest is first, since a deploy replaces it last.
func (n *Node) spares() (spares []raft.Member) {
	order := func(a, b *Report) int {
		return cmp.Or(cmp.Compare(a.Age-a.Last, b.Age-b.Last), cmp.Compare(a.ID, b.ID))
	}
	taken := map[string]bool{n.Addr: true}
	for _, r := range slices.SortedFunc(maps.Values(n.PeerTable.Reports), order) {
		_, member := n.Member.Config.Member(raft.NodeID(r.ID))
		used := member || slices.Contains(n.Member.Config.Removed, raft.NodeID(r.ID))
		fit := r.Able && !r.Unhealthy && n.source.Admits(r) && n.PeerTable.Unreached[r.Addr] == ""
		stays := max(r.DesiredRole, n.LastSeen[r.Addr].DesiredRole) == Stay // its farewell may be older than this PeerTable
		if fit && r.Guest && stays && !used && !taken[r.Addr] {
			spares, taken[r.Addr] = append(spares, r.Member()), true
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
	m, r, policy := &n.Member, n.PeerTable.Reports[spare], n.source.Policy()
	if r == nil {
		return false
	}
	full := len(m.Config.Voters) >= policy.Size || len(m.Config.Voters) == 1 && len(n.spares()) < 2 && !policy.Pairs ||
		!n.source.Admits(r)
	return (r.reached || r.Settled) && len(m.Config.Members) == len(m.Config.Voters) && full &&
		!slices.ContainsFunc(n.sitters(now), func(s sitter) bool { return s.silent || s.desiredRole == Leave }) &&
		!slices.ContainsFunc(m.Peers, func(p raft.PeerStatus) bool { return !p.Removed && n.Answered(now, p) <= r.first })
}
