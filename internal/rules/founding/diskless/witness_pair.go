package diskless

import (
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

// seatID returns the id of the candidate's member, or 0.
func (n *Node) seatID() raft.NodeID {
	if n.seat == nil {
		return 0
	}
	return n.seat.ID
}

// secedes reports whether the candidate is one of two voters, and is to go on without the other.
func (n *Node) secedes(now Time) bool {
	return n.desk.read.Pairs(n.seatID()) && (n.witness.pair.claim || n.stranded(now))
}

// stranded reports whether a member that may be one of a pair has long had no sign of a majority.
//
// The master's voter is first, so that a cut between the two ends no term. The term outlasts that wait.
func (n *Node) stranded(now Time) bool {
	w, d := &n.witness, &n.desk
	if !n.witnessed() || !n.member.Opened || len(n.member.Config.Voters) > 2 || n.ailment != "" {
		return false
	}
	wait := min(n.Pod.Term, n.Pod.Timeout) / 4 // a founder must not be first
	if !w.master && w.masterAt != "" {
		wait = min(750*Time(d.wants), n.Pod.Timeout/2)
	}
	return now-d.led > max(wait, 3*millis(n.member.Heartbeat))
}

// Secession returns the Roster to write in the place of the one that was just read, or nil.
// The caller sees to Fence first.
func (n *Node) Secession(now Time) *roster.Roster {
	p := &n.witness.pair
	if !n.secedes(now) || !p.claim && !n.sound(now) {
		return nil
	}
	if !p.claim {
		p.epoch, p.claim = p.epoch+1, true
	}
	r, _ := n.desk.read.Secede(n.podStatus(now).Voter, p.epoch)
	return &r
}

// Fence reports whether the member must get no message, and whether it is to elect itself as the only voter.
func (n *Node) Fence() (fenced, alone bool) {
	p := &n.witness.pair
	return p.claim || p.won, p.won
}

// refusedAt records that nothing listens at an address, so no master is there to be waited for.
func (w *witness) refusedAt(addr string) {
	if addr == w.masterAt {
		w.masterAt = ""
	}
}

// dismissAiling has one of a pair leave if it ails, even without a successor. It would hold up the other one.
func (n *Node) dismissAiling(members []sitter) {
	if !n.desk.read.Pairs(n.seatID()) || len(members) != 2 {
		return
	}
	for k, s := range members {
		r := n.office.reports[CandidateID(s.id)]
		ails := s.id == n.member.Self && n.ailment != "" || r != nil && r.Ails
		if ails && members[1-k].urgency() == 0 {
			members[k].wish = Leave
		}
	}
}

// onTwoMachines reports whether a leader's candidates span exactly two machines. A majority of three voters would
// be on one of them, whereas a pair survives the loss of either.
func (n *Node) onTwoMachines() bool {
	if !n.witnessed() || n.desk.known.Timeout == 0 {
		return false
	}
	if !n.office.informed {
		return n.view.Size == 2
	}
	machines := map[string]bool{n.machine: true}
	for _, r := range n.office.reports {
		if r.Wish == Stay && !r.Ails && n.office.unreached[r.Addr] == "" {
			machines[r.Place.Machine] = true
		}
	}
	return len(machines) == 2 && !machines[""]
}
