package restored

import (
	"cmp"
	"errors"
	"slices"

	"veche/internal/rules/founding/successor"
	"veche/raft"
)

const (
	// Grace is how long a majority waits for the other voters, whose files may be newer.
	Grace = 2000 * raft.Millisecond
	// timeout is how long a member leaves the first ballot to each member before it. It grows with
	// the rounds, up to roundsMax times, so that slow disks get through.
	timeout   = 1000 * raft.Millisecond
	roundsMax = 30
)

// A Ballot is an attempt to agree. It belongs to a disk, so a member that is restored again repeats none.
type Ballot struct {
	Round uint64
	Disk  raft.Incarnation
}

func (b Ballot) compare(c Ballot) int {
	return cmp.Or(cmp.Compare(b.Round, c.Round), cmp.Compare(b.Disk, c.Disk))
}

// State is what a restored member keeps on its disk. It must be durable before a Report shows it.
type State struct {
	Offer              Offer
	Promised, Accepted Ballot
	Plan               *Plan // accepted, or begun; nil before
	Begun              bool  // the disk belongs to the cluster of Plan, for good
}

// A Report is what a server tells restored members about itself.
type Report struct {
	Seat
	State *State // nil unless a restore has made its data directory

	// Of a server that runs in a cluster:
	Cluster raft.ClusterID
	Led     bool   // it knows a leader
	Seats   []Seat // its configuration
}

// Check returns an error for a report that no server makes, and that Member must not hear.
func (r *Report) Check() error {
	switch s := r.State; {
	case s == nil:
		return nil
	case s.Offer.Seat != r.Seat || s.Plan == nil && (s.Begun || s.Accepted != Ballot{}):
		return errors.New("its record of the restore is inconsistent")
	case s.Plan != nil:
		return s.Plan.Source.Base.Config.Check()
	}
	return nil
}

// A Member is a restored server that has not begun a plan.
type Member struct {
	State
	reports []*Report // the latest of each server that answers, in order of ids
	quorate bool      // a majority was waiting at the last Step
	since   raft.Time // when that began, or State last changed
}

// Hear records the latest answer of a server, or nil if it has not answered.
func (m *Member) Hear(from raft.NodeID, r *Report) {
	m.reports = slices.DeleteFunc(m.reports, func(old *Report) bool { return old.ID == from })
	if r != nil && r.ID != from { // a member that has replaced it has another id
		r = &Report{Seat: Seat{ID: from}, Cluster: r.Cluster, Led: r.Led}
	}
	if r != nil && from != m.Offer.ID {
		m.reports = append(m.reports, r)
		slices.SortFunc(m.reports, func(a, b *Report) int { return cmp.Compare(a.ID, b.ID) })
	}
}

// Step acts on what was heard, and reports whether State has changed. Then the caller stores it, and
// calls Step again. now is a monotonic time, and fresh is random.
func (m *Member) Step(now raft.Time, date successor.Date, fresh raft.ClusterID) bool {
	if m.Begun {
		return false
	}
	if p := m.decided(); p != nil {
		m.Plan, m.Begun = p, true
		return true
	}
	if m.serving() != nil || !slices.Contains(m.Offer.Base.Config.Voters, m.Offer.ID) {
		return false
	}
	voters := m.waiting()
	quorate := len(voters) >= m.Offer.majority()
	if quorate && !m.quorate {
		m.since = now
	}
	m.quorate = quorate
	if m.follow(voters) || quorate && (m.propose(voters, date, fresh) || m.prepare(voters, now)) {
		m.since = now
		return true
	}
	return false
}

// decided returns the plan that this member is to begin, or nil.
func (m *Member) decided() *Plan {
	founds := func(p *Plan) bool { return slices.Contains(p.Founders(), m.Offer.Seat) && m.viable(p) }
	for _, r := range m.reports {
		if s := r.State; s != nil && s.Begun && r.Led && r.Cluster == s.Plan.Cluster &&
			(slices.Contains(r.Seats, Seat{ID: m.Offer.ID}) || slices.Contains(r.Seats, m.Offer.Seat)) {
			return s.Plan
		}
	}
	if m.serving() != nil {
		return nil
	}
	for _, r := range m.reports {
		if s := r.State; s != nil && s.Begun && founds(s.Plan) {
			return s.Plan
		}
	}
	accepted := 0
	for _, s := range m.waiting() {
		if s.Accepted == m.Accepted {
			accepted++
		}
	}
	if m.Plan != nil && accepted >= m.Offer.majority() && founds(m.Plan) {
		return m.Plan
	}
	return nil
}

// serving returns a listed server whose cluster has a leader, or nil. That cluster may have other
// members by now, so a majority of the list could make a second one.
func (m *Member) serving() *Report {
	if k := slices.IndexFunc(m.reports, func(r *Report) bool { return r.Led }); k >= 0 {
		return m.reports[k]
	}
	return nil
}

// waiting returns the voters that take part in the agreement, in order of ids.
func (m *Member) waiting() []*State {
	all := []*State{&m.State}
	for _, r := range m.reports {
		if s := r.State; s != nil && !s.Begun && s.Offer.SameMembers(&m.Offer) {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b *State) int { return cmp.Compare(a.Offer.ID, b.Offer.ID) })
	return slices.DeleteFunc(all, func(s *State) bool { return !slices.Contains(m.Offer.Base.Config.Voters, s.Offer.ID) })
}

// viable reports whether the founders of a plan could still elect a leader. They cannot once too many
// were restored again.
func (m *Member) viable(p *Plan) bool {
	lost := func(s Seat) bool {
		return s.ID == m.Offer.ID && s != m.Offer.Seat || slices.ContainsFunc(m.reports, func(r *Report) bool {
			return r.ID == s.ID && (r.Disk != s.Disk || r.State != nil && r.State.Begun && r.State.Plan.Cluster != p.Cluster)
		})
	}
	return len(slices.DeleteFunc(p.Founders(), lost)) >= p.Source.majority()
}

// follow promises and accepts what others have, and reports whether that has changed State.
func (m *Member) follow(voters []*State) (changed bool) {
	for _, s := range voters {
		if s.Promised.compare(m.Promised) > 0 {
			m.Promised, changed = s.Promised, true
		}
	}
	for _, s := range voters {
		if s.Accepted == m.Promised && m.Accepted != m.Promised {
			m.Accepted, m.Plan, changed = s.Accepted, s.Plan, true
		}
	}
	return changed
}

// prepare begins a ballot if it is this member's turn, and reports whether it has.
func (m *Member) prepare(voters []*State, now raft.Time) bool {
	turn := slices.Index(voters, &m.State)
	wait := timeout * raft.Duration(turn+int(min(m.Promised.Round, roundsMax)))
	if len(voters) < len(m.Offer.Base.Config.Voters) {
		wait += Grace
	}
	if now < m.since+raft.Time(wait) || m.inherited(voters) == nil && sourceOf(offersOf(voters)) == nil {
		return false
	}
	m.Promised = Ballot{m.Promised.Round + 1, m.Offer.Disk}
	return true
}

// propose accepts a plan once a majority has promised this member's ballot, and reports whether it has.
func (m *Member) propose(voters []*State, date successor.Date, fresh raft.ClusterID) bool {
	promised := slices.DeleteFunc(slices.Clone(voters), func(s *State) bool { return s.Promised != m.Promised })
	if m.Promised.Disk != m.Offer.Disk || m.Accepted == m.Promised || len(promised) < m.Offer.majority() {
		return false
	}
	p := m.inherited(promised)
	if p == nil {
		offers := offersOf(voters)
		source := sourceOf(offers)
		if source == nil {
			return false
		}
		p = newPlan(source, offers, fresh, date)
	}
	m.Accepted, m.Plan = m.Promised, p
	return true
}

// inherited returns the plan of the latest ballot that one of some voters has accepted, since others
// may have begun it. It returns nil if there is none, or if that cannot serve any more.
func (m *Member) inherited(voters []*State) *Plan {
	p := slices.MaxFunc(voters, func(a, b *State) int { return a.Accepted.compare(b.Accepted) }).Plan
	if p == nil || !m.viable(p) {
		return nil
	}
	return p
}

func offersOf(states []*State) (offers []*Offer) {
	for _, s := range states {
		offers = append(offers, &s.Offer)
	}
	return offers
}

// An Obstacle is why a member has not begun a plan. At most one field is set, and none while the
// agreement advances.
type Obstacle struct {
	Serving   *Report       // a listed server whose cluster has a leader, and no seat for this disk
	Unrelated []*Offer      // the offers of a majority, of which none is the newest
	Repeated  []*Offer      // the offers of a majority, which come from too few members of ZooKeeper
	Absent    []raft.NodeID // the voters that do not wait with the same members, if a majority needs them
}

// Obstacle returns what keeps this member waiting.
func (m *Member) Obstacle() (o Obstacle) {
	voters := m.waiting()
	switch offers := offersOf(voters); {
	case m.serving() != nil:
		o.Serving = m.serving()
	case len(voters) < m.Offer.majority():
		o.Absent = slices.DeleteFunc(slices.Clone(m.Offer.Base.Config.Voters), func(id raft.NodeID) bool {
			return slices.ContainsFunc(offers, func(o *Offer) bool { return o.ID == id })
		})
	case m.inherited(voters) == nil && newest(offers) == nil:
		o.Unrelated = offers
	case m.inherited(voters) == nil && sourceOf(offers) == nil:
		o.Repeated = offers
	}
	return o
}
