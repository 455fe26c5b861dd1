package sim

import "veche/raft"

// Peers learn in two ways that a process has ended. Its connections close, which proves
// nothing: they also close between servers that run. And its life lane ends, which proves its
// death; a lane through a proxy ends as well, and the peer knows that it proves nothing.

// lanes are the life lanes of a seed, and what a run must have seen of deaths and heirs.
type lanes struct {
	rand  Rand
	until raft.Time // when the promise that the last false death has ended would have ended
	bare  raft.Time // until then a leader may be confirmed by an answer without a promise
	next  succession
	seen  [Sights]uint64
	long  nodeSet // the voters whose promises still have half of their time to run, or more
}

// succession is who is to follow a leader, and which servers have asked for votes since its
// latest heartbeat.
type succession struct {
	term  raft.Term
	heir  raft.NodeID
	stood nodeSet
}

// Sights is the number of rare things, beside the points, that a full run must have seen.
const Sights = 3

const (
	sightDeath = iota
	sightClose
	sightHeir
)

// SightName returns the name of a sight, counted from 0.
func SightName(s int) string {
	return [Sights]string{"a death ended a promise that had long to run", "connections closed, and a promise that had long to run was kept",
		"the heir was elected before any other server asked for votes"}[s]
}

// Seen returns how often each sight was seen.
func (w *World) Seen() [Sights]uint64 { return w.lanes.seen }

// reportDeath lets a peer learn that a process has ended: before its connections close, long
// after, or never.
func (w *World) reportDeath(i, p int, boot raft.Boot) {
	r, at := &w.lanes.rand, w.now+raft.Time(w.net.latencyMin)
	switch r.Intn(4) {
	case 0:
		return // its life lane was not direct, or there was none
	case 1:
		at += raft.Time(r.LogBetween(int64(raft.Millisecond), int64(500*raft.Millisecond)))
	}
	w.at(at, event{kind: evPeerDown, node: p, peer: i, run: w.nodes[p].run, n: uint64(boot), died: true})
}

// peerDown tells a node that a peer's connections have closed, or that its process has died.
func (w *World) peerDown(e *event) {
	n, p := &w.nodes[e.node], &w.nodes[e.peer]
	if weather && w.leases && !w.slow {
		w.lanes.long &^= 1 << e.node
		if w.promisedUntil(e.node, e.peer)-w.now > raft.Time(raft.DefaultElectionMin/2) {
			w.lanes.long |= 1 << e.node
			if !e.died && p.up && uint64(p.log.Boot()) == e.n {
				w.lanes.seen[sightClose]++
			}
		}
	}
	n.loop.PeerDown(p.id, raft.Boot(e.n), e.died)
	w.planTurn(e.node)
}

// close closes the connections between two servers that run.
func (w *World) close(a, b int) {
	for _, e := range [2][2]int{{a, b}, {b, a}} {
		if to, of := &w.nodes[e[0]], &w.nodes[e[1]]; to.up && of.up { // a server may end at once
			w.peerDown(&event{node: e[0], peer: e[1], n: uint64(of.log.Boot())})
		}
	}
}

// takeForDead reports to one voter that a process has died, which runs.
func (w *World) takeForDead(l, i int) {
	w.fault(name(i) + " takes " + name(l) + " for dead, which it is not")
	w.lanes.bare = w.now + raft.Time(2*raft.FastSpread+w.nodes[i].group.Core().Status().ElectionMax)
	w.nodes[i].loop.PeerDown(w.nodes[l].id, w.nodes[l].log.Boot(), true)
	w.turn(i)
}

// promisedUntil returns until when a voter votes for no other server than its leader l, or 0
// if it has not promised that.
func (w *World) promisedUntil(i, l int) raft.Time {
	n := &w.nodes[i]
	if !n.up || n.group == nil {
		return 0
	}
	s := n.group.Core().Status()
	if s.Role != raft.Follower || s.Leader != w.nodes[l].id || s.LeaderHeard == 0 || s.Standing != raft.Admitted {
		return 0
	}
	return n.when(s.LeaderHeard + raft.Time(s.ElectionMin))
}

// forgeDeath reports to one voter that its leader has died, which is false. It does so only
// where that is harmless, see raft/lease.go: while others that are a majority with the leader
// keep their promises as long as this voter would have kept its own. It reports whether the
// voter believed it.
func (w *World) forgeDeath() bool {
	l, i := w.leader(), w.pick(&w.lanes.rand)
	if l < 0 || w.now < w.lanes.until || w.now-w.askedAt < 2*raft.Time(raft.Second) {
		return false
	}
	until := w.promisedUntil(i, l)
	if until <= w.now || w.nodes[i].paused || w.nodes[i].turnPlanned {
		return false
	}
	for c := range w.inForce() {
		if !agreed(c, func(id raft.NodeID) bool {
			p := slot(id)
			return p == l || p != i && w.nodes[p].id == id && w.promisedUntil(p, l) >= until
		}) {
			return false
		}
	}
	w.lanes.until = until
	w.takeForDead(l, i)
	return true
}

// forgeSome forges a death now, if it can, and plans the next one.
func (w *World) forgeSome() {
	if w.storm.over || !w.leases || w.timing.moves { // promisedUntil needs a constant timeout
		return
	}
	if w.forgeDeath() {
		w.storm.counts[FaultFalseDeath]++
	}
	w.at(w.now+raft.Time(w.lanes.rand.LogBetween(int64(50*raft.Millisecond), int64(4*raft.Second))), event{kind: evForge})
}

// follow notes what an event of a core says about a leader's succession, and about promises.
func (s *lanes) follow(i int, e *raft.Event) {
	switch {
	case !weather:
	case e.Kind == raft.EventLeaderGone:
		if s.long.has(i) {
			s.seen[sightDeath]++
		}
	case e.Kind == raft.EventBecamePreCandidate:
		s.next.stood |= 1 << i
	case e.Kind == raft.EventBecameLeader:
		if e.Term == s.next.term+1 && s.next.heir != 0 && slot(s.next.heir) == i && s.next.stood == 1<<i {
			s.seen[sightHeir]++
		}
	}
}

// heartbeat notes the heir that a leader names.
func (s *lanes) heartbeat(m *raft.Message) {
	if weather && m.Kind == raft.KindHeartbeat && m.Term >= s.next.term && m.Heartbeat.Heir != 0 {
		s.next = succession{term: m.Term, heir: m.Heartbeat.Heir}
	}
}
