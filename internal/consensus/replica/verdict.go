package replica

import "veche/raft"

// The host judges the progress of the members; see package progress. This file has the group's part in that.

// A Listener gets what concerns the progress of other members.
type Listener interface {
	Hear(*raft.Message)
	Gone(raft.NodeID, raft.Boot)
}

// Forwarded returns how many commands of this member's clients were committed, and whether more wait for that.
func (g *Group) Forwarded() (count uint64, waits bool) { return g.committed, g.window.count > 0 }

// Restoring reports whether a snapshot is replacing the state machine.
func (g *Group) Restoring() bool { return g.restoring }

// Send adds a message of the host to the effects of a turn, with the group's envelope.
func (g *Group) Send(m raft.Message, out *Effects) { g.send(m.To, m, out) }

// Tell passes an input of raft/verdict.go to a core, after a Turn and with its time and effects.
func (l *Loop) Tell(g *Group, now raft.Time, in raft.Input, out *Effects) {
	l.step(g, now, in, out)
	out.Wake = min(out.Wake, g.nextWake())
}
