package diskless

import (
	"slices"

	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// An Entry is what a leader does next. It writes the Roster unless that is nil. If that succeeds, it proposes the Changes.
type Entry struct {
	Roster  *roster.Roster
	Changes []raft.Change
}

// Entry returns what is to be done. A majority must have confirmed the leader of a term since the latest Read.
func (n *Node) Entry(now Time, confirmed raft.Term) Entry {
	d := &n.desk
	c, changes, ok := n.cluster(now)
	if n.member.Term != confirmed {
		return Entry{}
	}
	renews := n.renewalDue(now)
	if !ok {
		if r, own := d.read.Renew(&d.known, !n.member.Opened); own && renews {
			return Entry{Roster: &r}
		}
		return Entry{}
	}
	// With a witness, a write comes before each change. An earlier one with a lower timeout may be under way.
	if d.read.Records(c) && !renews && (changes == nil || !n.witnessed()) {
		d.grants = d.read.TTL // the answer to that write may have been lost
		return Entry{Changes: changes}
	}
	if r, ok := d.read.Record(&d.known, c); ok {
		return Entry{&r, changes}
	}
	return Entry{}
}

// unrecorded reports whether the candidate leads, and has an Entry to make.
func (n *Node) unrecorded(now Time) bool {
	d := &n.desk
	c, changes, ok := n.cluster(now)
	if n.timed() && !n.holds(now) {
		return false
	}
	return ok && (changes != nil || !d.read.Records(c) || d.grants < d.read.TTL)
}

// cluster returns what a leader has to record for its next change of members, or false while a change is under way.
func (n *Node) cluster(now Time) (c roster.Cluster, changes []raft.Change, ok bool) {
	m := &n.member
	if !n.leads(now) || m.ConfigIndex > m.Commit || len(m.Config.Outgoing) > 0 {
		return c, nil, false
	}
	c, changes = roster.Cluster{Term: m.Term, Voters: n.votersOf(&m.Config), TTL: n.desk.wants, Revision: m.Revision}, n.Upkeep(now)
	if n.witnessed() {
		c.Timeout, c.Holder, c.Uncovered = n.timeoutOf(&m.Config), n.Pod.ID.Name, now >= n.CoveredUntil()
	}
	if changes == nil {
		return c, nil, true
	}
	next, err := m.Config.With(changes)
	if err != nil {
		return c, nil, true
	}
	if c.Timeout = n.timeoutOf(&m.Config, &next); !slices.Equal(next.Voters, m.Config.Voters) {
		c.Next = n.votersOf(&next)
	}
	if slices.ContainsFunc(c.Next, func(v roster.Voter) bool { return v.Pod.UID == "" && !slices.Contains(m.Config.Voters, v.ID) }) {
		c.Next, changes = nil, nil // the learner is about to report
	}
	return c, changes, true
}

// votersOf returns the voters of a configuration, with their pods as far as those are known.
func (n *Node) votersOf(c *raft.Configuration) (voters []roster.Voter) {
	recorded := n.desk.known.All()
	for _, id := range c.Voters {
		v := roster.Voter{ID: id, Addr: addressOf(c, id), Pod: n.desk.pods[id]}
		if at := slices.IndexFunc(recorded, func(r roster.Voter) bool { return r.ID == id }); id == n.member.Self {
			v.Pod = n.Pod.ID
		} else if at >= 0 && v.Pod.UID == "" {
			v.Pod = recorded[at].Pod
		}
		voters = append(voters, v)
	}
	return voters
}

// sizeAmong returns how many of some candidates are to vote.
func (n *Node) sizeAmong(candidates int) int {
	if candidates == 2 && n.pairs() {
		return 2
	}
	return n.size()
}

// pairs reports whether a lone voter takes a second one. With a roster, either of two can go on alone.
// Without a timeout that ends their cluster, so a version that is being deployed must not get that vote at once.
func (n *Node) pairs() bool {
	for _, r := range n.office.reports {
		if r.Pod != nil && r.Wish == Stay && roster.Longest(n.desk.known.Timeout, r.Pod.Timeout) != 0 {
			return true
		}
		if r.Pod != nil && r.Wish == Stay && (r.Pod.Template == n.desk.template || r.Age >= probation || n.desk.restarted && n.heard-n.started < probation && !r.Pod.Restarted) {
			return true
		}
	}
	return false
}

// distrusts reports whether a candidate seems to be of a version that keeps crashing. It gets a vote only as the last resort of a leader that leaves.
func (n *Node) distrusts(r *report) bool {
	needed := n.office.leaving != 0 && r.last-n.office.leaving >= resortAfter
	return r.Pod != nil && r.Pod.Restarted && r.Age < probation && r.Pod.Template != n.desk.template && !needed
}

// backed returns the latest time since which a majority has answered the leader, or 0.
func (n *Node) backed(now Time) (since Time) {
	answered := map[raft.NodeID]Time{n.member.Self: now}
	for _, p := range n.member.Peers {
		answered[p.ID] = n.answered(now, p)
	}
	for _, at := range answered {
		if n.member.Config.Majority(func(id raft.NodeID) bool { return answered[id] >= at }) {
			since = max(since, at)
		}
	}
	return since
}

// Heir returns a voter that should lead instead, since it can read the Roster and this leader cannot. It is 0 if there is none.
func (n *Node) Heir(now Time) raft.NodeID {
	d := &n.desk
	failed := d.readAt + 3*lookEvery
	if since := n.cutOffSince(now); n.witnessed() && d.known.Timeout != 0 && since != 0 {
		failed = since + lateAfter
	}
	for _, id := range n.member.Config.Voters {
		if n.leads(now) && id != n.member.Self && d.readers[id] > failed { // so it has read since this leader has failed
			return id
		}
	}
	return 0
}

// Sole returns the id of the candidate's member if the Roster names no other voter, and otherwise 0.
func (n *Node) Sole() raft.NodeID {
	if r := &n.desk.known; n.seat != nil && len(r.All()) == 1 && r.Voters[0].ID == n.seat.ID {
		return n.seat.ID
	}
	return 0
}

// expectsPod reports whether a last voter that leaves has yet to record that it is the last, or sees a pod that may succeed it.
func (n *Node) expectsPod(now Time) bool {
	d, s := &n.desk, &n.desk.survey
	return s.successors || now-d.readAt <= 2*lookEvery && (n.unrecorded(now) || s.parting == 0 || !s.stays && now-s.parting < creationMax)
}

// noteSuccessors records whether a pod is starting that is to replace this one. One that
// is not scheduled soon may be waiting for this one's room. A pod that stays starts its container again.
func (n *Node) noteSuccessors(now Time, s *roster.Survey, replies []Reply) {
	own := &n.desk.survey
	if own.parting == 0 {
		own.parting = now
	}
	if s.Unlisted {
		return
	}
	own.stays = slices.ContainsFunc(s.Pods, func(p roster.Pod) bool { return p.PodID == s.Self && !p.Leaving })
	own.successors = !own.stays && slices.ContainsFunc(s.Pods, func(p roster.Pod) bool {
		useless := slices.Contains(s.Foreign, p.Addr) || slices.ContainsFunc(replies, func(r Reply) bool {
			return r.Addr == p.Addr && (r.Status.Wish != Stay || r.Status.Ails || r.Distrusted)
		})
		return p.Marked && !p.Ended && !p.Leaving && !useless && (p.Machine != "" || now-own.parting < schedulingMax)
	})
}
