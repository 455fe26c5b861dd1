package diskless

import (
	"cmp"
	"maps"
	"slices"

	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// PodSettings describe a candidate that uses a roster. It has no listing and no delay.
type PodSettings struct {
	ID    roster.PodID   // outside Kubernetes, its UID is that of a file which only one process can hold
	TTL   roster.Seconds // of its steward's lease
	First bool           // no steward has run in its pod before

	Timeout Time // of the witness; 0 if its member never stops by itself
	Term    Time // its steward's TTL, without rounding
}

// A PodStatus is what such a candidate adds to its Status.
type PodStatus struct {
	roster.Answer
	Epoch         raft.NodeID    // of the latest Roster that it knows
	Wants, Grants roster.Seconds // the longest lease that was asked for in that epoch, and the longest that is recorded
	Template      string         // of its pod
	Restarted     bool           // it is not the first process of its pod
	Reads         bool           // it has read the Roster recently
	Defers        raft.NodeID    // the candidate to which it leaves a founding, or 0
	Willing       bool           // it pledges itself if that allows a founding

	// The rest is zero unless it has a timeout.
	RenewalAge *Time `json:",omitempty"` // see roster.Cover.Age; nil if it knows of no renewal
	ReadAge    Time  `json:",omitempty"` // how long ago it has sent the latest read that has succeeded
	Renews     bool  `json:",omitempty"` // it leads, and renews the Roster
	Master     bool  `json:",omitempty"` // its steward holds a term
}

// desk is the state of a candidate that uses a roster. The caller sends its requests to the witness one at a time.
type desk struct {
	read     roster.Roster  // the result of the latest read or write
	known    roster.Roster  // the latest one that was not blank
	claim    *roster.Roster // that names it as the founder, while the outcome of that write is unknown
	copied   bool           // known has only been read in a copy, so its cluster may be another deployment's
	readAt   Time
	listedAt Time   // when the latest list of pods has arrived
	failure  string // why the latest action has failed, or ""

	template      string
	labelled      bool // its pod has the label, so a list may have all candidates
	restarted     bool
	wants, grants roster.Seconds
	pods          map[raft.NodeID]roster.PodID // of the members
	readers       map[raft.NodeID]Time         // when each member last said that it reads the Roster

	led     Time // when it last had a sign of a leader
	blocks  Time // since when its member has held up all writes, or 0
	quiet   Time // it makes no survey before then
	follows bool // it has not had to search since it last heard of a leader
	survey  survey
}

// A podStamp is the part of a Stamp that comes from the desk.
type podStamp struct {
	epoch         raft.NodeID
	wants, grants roster.Seconds
	revivals      int
	master        bool // of a member
}

func (n *Node) podStamp() podStamp {
	d, w := &n.desk, &n.witness
	return podStamp{d.known.Epoch, d.wants, d.grants, w.revivals, w.master && n.seat != nil}
}

// A RosterAction is what a candidate has to do with the witness. Each begins with a read of the Roster.
type RosterAction uint8

// The actions.
const (
	Rest   RosterAction = iota // nothing
	Look                       // only read
	Record                     // as the leader, have a majority confirm it, and call Entry
	Survey                     // list the pods, ask those of Respondents, and call Surveyed
	Secede                     // call Secession
)

// RosterAction returns what is due. The caller asks again after the read, which may change it.
func (n *Node) RosterAction(now Time) RosterAction {
	d := &n.desk
	switch {
	case d.readAt == 0 || d.claim != nil:
		return Look
	case n.secedes(now):
		return Secede
	case n.stranded(now) && d.readAt <= d.led+min(n.Pod.Term, n.Pod.Timeout)/4:
		return Look // the pair may be newer than its latest read
	case n.outwaited(now):
		return Survey
	case n.unrecorded(now), n.renewalDue(now):
		return Record
	case n.surveys(now):
		return Survey
	case n.witness.stale && now-d.readAt >= rereadMin:
		return Look
	case n.timed() && n.seat == nil:
		if n.watches(now) {
			return Look
		}
	case now-d.readAt >= lookEvery && (n.seat != nil || !n.led(now) || d.failure != ""):
		return Look
	}
	return Rest
}

// Placed records the candidate's pod and address. The caller does so before the first action.
// With a timeout, the pod may be zero.
func (n *Node) Placed(now Time, own roster.Pod, addr string) {
	n.Listed(now, nil, addr)
	n.RunsOn(cmp.Or(own.Machine, n.machine))
	n.desk.labelled = own.Marked
	n.desk.template, n.desk.restarted = own.Template, own.Restarted || !n.Pod.First
}

// Read records the Roster that a read has returned, and its version, which never repeats.
// revision is from a Roster that counts as blank, or 0.
func (n *Node) Read(now Time, r roster.Roster, version string, revision int64) {
	d, w := &n.desk, &n.witness
	w.saw(now, version)
	n.revision, d.readAt = max(n.revision, revision, r.Revision), now
	if r.Before(&d.known) {
		r = roster.Roster{}
	}
	if !r.Blank() {
		d.copied = w.copied && (d.copied || r.Epoch != d.known.Epoch)
	}
	n.know(now, r)
	w.cover.Read(w.sent, &r)
	if w.pair.claim = w.pair.claim && !w.changed; n.obstructs(now) {
		n.Ended(now, true)
	}
}

// obstructs reports whether the member has long held up the only other voter, which could begin again without it.
// No change of members can replace it, since that is a write.
func (n *Node) obstructs(now Time) bool {
	d := &n.desk
	limit := patience
	if d.read.Pairs(n.seatID()) {
		limit = stallMax // the other one keeps the values, if it goes on before the timeout
	}
	return n.seat != nil && d.blocks != 0 && now-d.blocks >= limit && len(d.read.Voters) == 2 && d.reads(now)
}

// Wrote records that a write has succeeded.
func (n *Node) Wrote(now Time, r roster.Roster) {
	n.desk.copied = false
	n.know(now, r)
	if n.desk.grants = r.TTL; n.witnessed() {
		n.witness.wrote()
	}
}

// Failed records why a request has failed. If that was a read, the outcome of a claim stays unknown, and it is given up.
func (n *Node) Failed(why string, read bool) {
	if n.witness.watch.Failed(); !read {
		n.witness.unwritten = cmp.Or(n.witness.unwritten, n.witness.sent)
	}
	if n.desk.failure = why; read && n.desk.claim != nil {
		n.desk.claim = nil
		n.unseat()
	}
}

// Succeeded records that all requests of an action have succeeded.
func (n *Node) Succeeded() { n.desk.failure = "" }

// know takes the Roster as it is in the witness, and the Seat that it gives or takes.
func (n *Node) know(now Time, r roster.Roster) {
	d, claim := &n.desk, n.desk.claim
	d.read, d.claim = r, nil
	founded := claim != nil && r.Epoch == claim.Epoch && r.Epoch == raft.NodeID(n.candidate.ID())
	replaced := !r.Blank() && r.Epoch != d.known.Epoch
	if p := &n.witness.pair; p.claim && r.Epoch == p.epoch {
		p.claim, p.won, p.term, replaced = false, true, n.member.Term, false
	}
	if !founded && (claim != nil || replaced) {
		n.unseat() // a claim may still succeed, and then names a voter that is gone
	}
	if replaced {
		n.heard, n.leader, n.search.left = 0, "", ""
		n.witness.cover, n.witness.served, n.witness.masterAt = roster.Cover{}, 0, ""
		d.survey.vacant, d.survey.blocked = d.survey.vacant && !n.witnessed(), false
		d.follows, d.survey.elder, d.survey.deferred = false, 0, 0
		d.wants, d.grants, d.led, d.quiet, d.survey.finding = n.Pod.TTL, 0, now, now+searchTime, ""
	}
	if !r.Blank() {
		d.known = r
	}
	if founded {
		status, wait := n.Status(now), stretch(1000*Time(r.Wait))
		config := raft.Configuration{Members: []raft.Member{status.member()}, Voters: []raft.NodeID{r.Epoch}}
		n.seat, n.begun, d.grants = &Seat{ID: r.Epoch, Config: config, Floor: r.Floor, Wait: wait}, now+wait, r.TTL
	}
}

// Grants records that a client asks for a lease, and returns the longest one that the member may grant.
func (n *Node) Grants(wanted roster.Seconds) roster.Seconds {
	n.desk.wants = max(n.desk.wants, min(wanted, roster.TTLMax))
	return n.desk.grants
}

// reads reports whether the candidate can use the witness at present.
func (d *desk) reads(now Time) bool {
	return d.readAt != 0 && d.failure == "" && now-max(d.readAt, d.listedAt) <= 2*lookEvery
}

// podStatus returns nil without a roster.
func (n *Node) podStatus(now Time) *PodStatus {
	if n.Pod == nil {
		return nil
	}
	d, w := &n.desk, &n.witness
	p := &PodStatus{
		Answer: roster.Answer{
			Voter:  roster.Voter{ID: raft.NodeID(n.candidate.ID()), Addr: n.addr, Pod: n.Pod.ID},
			Seated: n.seat != nil || d.claim != nil,
			Live:   n.live(now) && now-d.led < silenceMin && (n.member.Role != raft.Leader || n.member.Confirmed),
			Fresh:  n.Pod.First && d.known.Blank(),
			Wary:   d.survey.wary,

			Timeout: n.Pod.Timeout,
		},
		Epoch: d.known.Epoch, Wants: d.wants, Grants: d.grants, Template: d.template, Restarted: d.restarted,
		Reads: d.reads(now), Willing: n.willing(now), Defers: d.survey.elder,
	}
	if d.copied {
		p.Epoch = 0
	}
	if n.witnessed() {
		p.RenewalAge, p.ReadAge, p.Renews, p.Master = n.renewalAge(now, 0), now-w.readAt, n.renews(now), w.master
	}
	return p
}

// hearPod records the PodStatus of another candidate. It reports whether the rest of the Status counts.
// The Roster alone says which cluster is this deployment's, so the View of any other is ignored.
func (n *Node) hearPod(now Time, c *Status) bool {
	d, p := &n.desk, c.Pod
	if d.copied {
		return false
	}
	if p != nil && p.Defers == raft.NodeID(n.candidate.ID()) {
		d.quiet = min(d.quiet, max(now, d.survey.asked+surveyEveryMin))
	}
	if p != nil && n.witnessed() {
		n.hearWitness(now, c)
	}
	if p == nil || d.known.Blank() || p.Epoch != d.known.Epoch {
		return false
	}
	d.wants, d.grants = max(d.wants, min(p.Wants, roster.TTLMax)), max(d.grants, p.Grants)
	if _, member := n.view.Config.Member(p.ID); member {
		if d.pods[p.ID], d.readers[p.ID] = p.Pod, 0; p.Reads {
			d.readers[p.ID] = now - p.ReadAge
		}
	}
	if p.Live && n.seat == nil {
		d.led, d.quiet, d.survey.finding = now, now+surveyAfter, ""
		d.follows = d.follows || c.View.Epoch == d.known.Epoch // the leader of that View may hold its answer
	}
	if c.Leads {
		d.follows = true
		d.survey.rest()
	}
	return c.View.Term == 0 || c.View.Epoch == d.known.Epoch
}

// observePod records when the member last had a leader.
func (n *Node) observePod(now Time) {
	d, m := &n.desk, &n.member
	switch {
	case !m.Opened && n.live(now):
		d.led = now
	case m.Opened && m.Role == raft.Leader:
		d.led = max(d.led, n.backed(now))
	case m.LeaderHeard != 0:
		d.led = max(d.led, now-millis(raft.Duration(m.At-m.LeaderHeard)))
	}
	if n.witnessed() {
		n.observeWitness(now)
	}
	if d.blocks = cmp.Or(d.blocks, now); !m.Blocks {
		d.blocks = 0
	}
	if n.leads(now) {
		d.survey.rest()
	}
	maps.DeleteFunc(d.pods, func(id raft.NodeID, _ roster.PodID) bool { _, member := n.view.Config.Member(id); return !member })
	maps.DeleteFunc(d.readers, func(_ raft.NodeID, at Time) bool { return now-at > contactMax+lookEvery })
}

// searches records that the candidate has no leader to ask. One without a Seat then leaves the voters time for an
// election. In a crowd, each waits for another time, so that they do not all list the pods at once.
func (n *Node) searches(now Time) {
	if d := &n.desk; d.follows && n.seat == nil {
		d.quiet = now + surveyAfter + Time(n.candidate.ID()%CandidateID(1+n.crowd))*surveyEach
	}
	n.desk.follows = false
}

// recorded returns the addresses of the voters in the latest Roster, unless they have stopped or are strangers.
func (d *desk) recorded() (addrs []string) {
	if d.known.Closed || d.copied {
		return nil
	}
	for _, v := range d.known.All() {
		addrs = append(addrs, v.Addr)
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}
