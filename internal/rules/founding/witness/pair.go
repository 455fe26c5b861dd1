package witness

import (
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// pair is the state of a voter that asks the witness to stand in for its partner.
type pair struct {
	epoch raft.NodeID // the latest that it has made up
	claim bool        // it has sent a Roster with that epoch, and has not seen another version since
	won   bool        // that write has succeeded, and its member is not the only voter yet
	term  raft.Term   // of its member when it has won
}

// observe ends a secession once the member has elected itself.
func (p *pair) observe(m *diskless.Local) {
	if m.Role == raft.Leader && m.Term > p.term && len(m.Config.Members) == 1 {
		p.won = false
	}
}

// secedes reports whether the candidate is one of two voters, and is to go on without the other.
func (n *Node) secedes(now Time) bool {
	return n.read.Pairs(n.seatID()) && (n.pair.claim || n.stranded(now))
}

// stranded reports whether a member that may be one of a pair has long had no sign of a majority.
//
// The master's voter is first, so that a cut between the two ends no term. The term outlasts that wait.
func (n *Node) stranded(now Time) bool {
	if !n.Member.Opened || len(n.Member.Config.Voters) > 2 || n.Ailment != "" {
		return false
	}
	wait := n.secedeAfter()
	if !n.master && n.masterAt != "" {
		wait = min(750*Time(n.wants), n.own.Timeout/2)
	}
	return now-n.ledAt > max(wait, 3*diskless.Millis(n.Member.Heartbeat))
}

// secedeAfter returns how long the master's voter waits for its partner. A founder must not be first.
func (n *Node) secedeAfter() Time { return min(n.own.Term, n.own.Timeout) / 4 }

// Secession returns the Roster to write in the place of the one that was just read, or nil.
// The caller sees to Fence first.
func (n *Node) Secession(now Time) *roster.Roster {
	p := &n.pair
	if !n.secedes(now) || !p.claim && !n.diskWorks(now) {
		return nil
	}
	if !p.claim {
		p.epoch, p.claim = p.epoch+1, true
	}
	r, _ := n.read.Secede(n.voter(), p.epoch)
	return &r
}

// Fence reports whether the member must get no message, and whether it is to elect itself as the only voter.
func (n *Node) Fence() (fenced, alone bool) {
	p := &n.pair
	return p.claim || p.won, p.won
}

// obstructs reports whether the member has long held up the only other voter, which could begin again without it.
// No change of members can replace it, since that is a write.
func (n *Node) obstructs(now Time) bool {
	limit := diskless.Timeout
	if n.read.Pairs(n.seatID()) {
		limit = stallMax // the other one keeps the values, if it goes on before the timeout
	}
	return n.Seat != nil && n.blocks != 0 && now-n.blocks >= limit && len(n.read.Voters) == 2 && n.reads(now)
}
