package replica

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"veche/raft"
)

// The members compare their data. Those that have applied the same entries hold the same
// data, unless a disk, the memory or this program has failed, which nothing else would
// notice. So every member keeps a digest of the log that it has applied, which snapshots
// include, and one of its state machine. Several times a second the leader sends its own
// digest at the last index that it has applied, and each of the others answers with its
// digest at that index:
//
//	leader    digest at 1042 → …                     → all differences
//	follower                 → its digest at 1042 → …
//
// The leader compares them. A member whose data differ from those of a majority of the
// voters stops when it learns that; if no majority agrees, the cluster continues, and every
// member reports the difference.

// sums are the digests of a member's log and state at an index. State is 0 if the state
// machine has no digest.
type sums struct{ log, state uint64 }

// same reports whether the digests do not contradict each other.
func (s sums) same(o sums) bool {
	return s.log == o.log && (s.state == o.state || s.state == 0 || o.state == 0)
}

// chain returns the digest of the log with e appended, whose digest was log: XXH64 of that
// digest, the index, the term, the kind, and XXH64 of the data, each as eight bytes,
// little-endian. It must never change, since members of all releases compare it.
func chain(log uint64, e *raft.Entry) uint64 {
	var b [40]byte
	binary.LittleEndian.PutUint64(b[0:], log)
	binary.LittleEndian.PutUint64(b[8:], uint64(e.Index))
	binary.LittleEndian.PutUint64(b[16:], uint64(e.Term))
	binary.LittleEndian.PutUint64(b[24:], uint64(e.Kind))
	binary.LittleEndian.PutUint64(b[32:], xxhash.Sum64(e.Data))
	return xxhash.Sum64(b[:])
}

// past holds the digests at the latest indexes, at most digestsKept: by the time that the
// leader's request for one arrives, a member may have applied more.
type past struct {
	first raft.Index // the index of the first digest that was added
	last  raft.Index
	ring  []sums
}

func (p *past) add(i raft.Index, s sums) {
	if len(p.ring) == 0 {
		p.first = i
	}
	if p.last = i; len(p.ring) < digestsKept {
		p.ring = append(p.ring, s)
		return
	}
	p.ring[(i-p.first)%digestsKept] = s
}

func (p *past) at(i raft.Index) (s sums, known bool) {
	if i < p.first || i > p.last || p.last-i >= raft.Index(len(p.ring)) {
		return sums{}, false
	}
	return p.ring[(i-p.first)%digestsKept], true
}

// note records the digests after an entry was applied.
func (a *Applier) note(e *raft.Entry) {
	a.log = logDigest(a.log, e)
	a.past.add(e.Index, sums{a.log, a.machine.Digest()})
}

// lookUp returns the digest at an index, or nil if it is no longer kept.
func (a *Applier) lookUp(i raft.Index) *raft.Digest {
	s, known := a.past.at(i)
	if !known {
		return nil
	}
	return &raft.Digest{Index: i, Log: s.log, State: s.state}
}

// comparison is what a group knows about the data of its members.
type comparison struct {
	// want is the index whose digest is looked up once it is applied, for the leader or, on
	// the leader, for the others; 0 if none.
	want        raft.Index
	differences []raft.Difference // replaced, but never changed in place
	since       raft.Index        // the index at which this process last restored the state
	outvoted    bool              // whether EventOutvoted was reported
	lastSent    raft.Index        // the latest index whose digest this process has looked up

	// On the leader:
	askAt  raft.Time
	rounds []digestRound // in increasing order of index, at most roundsKept

	applied map[raft.NodeID]raft.Index // on the leader, the index of each member's latest digest
}

// due reports whether the wanted digest can be looked up once the entries up to handed are
// applied.
func (c *comparison) due(handed raft.Index) bool { return c.want != 0 && c.want <= handed }

// digestRound holds the digests of the members at one index. The first is the leader's.
type digestRound struct {
	index   raft.Index
	members []memberSums
}

type memberSums struct {
	id   raft.NodeID
	boot raft.Boot
	sums
}

// compareDigests starts the next round if this member leads and the time has come.
func (g *Group) compareDigests(now raft.Time, out *Effects) {
	c := &g.compare
	if g.role != raft.Leader {
		c.rounds, c.applied = nil, nil
		g.forgetCapacities()
		return
	}
	if now < c.askAt || g.handed == 0 || len(g.config.Members) < 2 || g.cfg.NoDigests {
		return
	}
	g.stopIfOutvoted(now, out)     // the others know the differences by now
	if n := len(c.rounds); n > 1 { // the newest may still be answered
		g.compareRound(&c.rounds[n-2], true, now, out)
	}
	c.askAt, c.want = now+raft.Time(digestEvery), g.handed
}

// digestFound handles a digest that the Applier has looked up: the leader starts a round
// with it, and any other member sends it to the leader.
func (g *Group) digestFound(d *raft.Digest, out *Effects) {
	g.compare.lastSent = d.Index
	if g.role != raft.Leader {
		if g.leader != 0 {
			d.Capacity = g.reportedCapacity()
			g.send(g.leader, raft.Message{Kind: raft.KindDigest, Digest: d}, out)
		}
		return
	}
	c := &g.compare
	if n := len(c.rounds); n >= roundsKept {
		c.rounds = slices.Delete(c.rounds, 0, n-roundsKept+1)
	}
	c.rounds = append(c.rounds, digestRound{d.Index, []memberSums{{g.self, g.boot, sums{d.Log, d.State}}}})
	g.askDigests(out)
}

// askDigests sends the leader's latest digest and the known differences to all others.
func (g *Group) askDigests(out *Effects) {
	r := &g.compare.rounds[len(g.compare.rounds)-1]
	d := &raft.Digest{Index: r.index, Log: r.members[0].log, State: r.members[0].state, Differences: g.compare.differences}
	g.sendDigest(d, out)
}

// sendDigest sends d to all other members.
func (g *Group) sendDigest(d *raft.Digest, out *Effects) {
	for k := range g.config.Members {
		if id := g.config.Members[k].ID; id != g.self {
			g.send(id, raft.Message{Kind: raft.KindDigest, Digest: d}, out)
		}
	}
}

// receiveDigest handles a member's digest on the leader, and the leader's on any other
// member.
func (g *Group) receiveDigest(m *raft.Message, now raft.Time, out *Effects) {
	c, d := &g.compare, m.Digest
	switch {
	case g.cfg.NoDigests:
	case g.role == raft.Leader && g.member(m.From):
		c.noteApplied(m.From, d.Index)
		g.noteCapacity(m.From, d.Capacity)
		k := slices.IndexFunc(c.rounds, func(r digestRound) bool { return r.index == d.Index })
		if k < 0 {
			return // m.From is far behind; a later round will have it
		}
		r := &c.rounds[k]
		r.members = slices.DeleteFunc(r.members, func(t memberSums) bool { return t.id == m.From })
		r.members = append(r.members, memberSums{m.From, m.Boot, sums{d.Log, d.State}})
		g.compareRound(r, false, now, out)
	case g.role != raft.Leader && m.From == g.leader:
		g.setDifferences(d.Differences, now, out)
		g.stopIfOutvoted(now, out)
		if c.want == 0 { // otherwise it has not yet applied the index of an earlier request
			c.want = d.Index
		}
	}
}

// compareRound compares the digests of a round with those that a majority of the voters
// agrees on or, if there is no majority when the round is over, with the leader's.
func (g *Group) compareRound(r *digestRound, over bool, now raft.Time, out *Effects) {
	c := &g.compare
	if len(c.differences) == 0 && !slices.ContainsFunc(r.members, func(t memberSums) bool { return !t.same(r.members[0].sums) }) {
		return // the usual case
	}
	from, right, ok := r.agreed(g.core.Status().Config)
	if !ok && !over {
		return
	}
	next := slices.Clone(c.differences)
	for _, t := range r.members {
		k := slices.IndexFunc(next, func(d raft.Difference) bool { return d.Member == t.id })
		d := raft.Difference{Member: t.id, Boot: t.boot, From: from, Index: r.index, Log: t.log != right.log}
		switch {
		case t.same(right) && k >= 0 && r.index >= next[k].Index:
			next = slices.Delete(next, k, k+1)
		case t.same(right):
		case k < 0:
			next = append(next, d)
		case next[k].Boot != d.Boot || next[k].From != d.From || next[k].Log != d.Log:
			next[k] = d
		}
	}
	if g.setDifferences(next, now, out) {
		g.askDigests(out) // now, since this member may be the one that has to stop
	}
}

// agreed returns the digests that a majority of the voters has; from is 0 then. If there is
// none, it returns the leader's id and digests, and ok is false.
func (r *digestRound) agreed(config raft.Configuration) (from raft.NodeID, right sums, ok bool) {
	for _, t := range r.members {
		if config.Majority(func(id raft.NodeID) bool {
			return slices.ContainsFunc(r.members, func(o memberSums) bool { return o.id == id && o.same(t.sums) })
		}) {
			return 0, t.sums, true
		}
	}
	return r.members[0].id, r.members[0].sums, false
}

// setDifferences replaces the known differences. It adds an event for each change, and
// reports whether there was any.
func (g *Group) setDifferences(next []raft.Difference, now raft.Time, out *Effects) (changed bool) {
	c := &g.compare
	event := func(kind raft.EventKind, d *raft.Difference) {
		changed = true
		why := raft.ReasonOtherState
		if d.Log {
			why = raft.ReasonOtherLog
		}
		if kind == raft.EventDataAgrees {
			why = raft.ReasonNone
		}
		out.Events = append(out.Events, raft.Event{At: now, Kind: kind, Reason: why, Group: g.id, Node: g.self,
			Peer: d.Member, Term: g.term, Index: d.Index})
	}
	of := func(list []raft.Difference, id raft.NodeID) int {
		return slices.IndexFunc(list, func(d raft.Difference) bool { return d.Member == id })
	}
	for k := range next {
		if at := of(c.differences, next[k].Member); at < 0 || c.differences[at].From != next[k].From || c.differences[at].Log != next[k].Log {
			event(raft.EventDataDiffers, &next[k])
		}
	}
	for k := range c.differences {
		if _, member := g.config.Member(c.differences[k].Member); member && of(next, c.differences[k].Member) < 0 {
			event(raft.EventDataAgrees, &c.differences[k])
		}
	}
	c.differences = next
	return changed
}

// stopIfOutvoted reports EventOutvoted if this process's data differ from a majority's. A
// difference does not count if it is older than this process, its restored state, or the
// digests that it has sent.
func (g *Group) stopIfOutvoted(now raft.Time, out *Effects) {
	c := &g.compare
	for _, d := range c.differences {
		if d.Member != g.self || d.Boot != g.boot || d.From != 0 || d.Index <= c.since || d.Index > c.lastSent || c.outvoted {
			continue
		}
		c.outvoted = true
		why := raft.ReasonOtherState
		if d.Log {
			why = raft.ReasonOtherLog
		}
		out.Events = append(out.Events, raft.Event{At: now, Kind: raft.EventOutvoted, Reason: why, Group: g.id, Node: g.self,
			Term: g.term, Index: d.Index})
	}
}
