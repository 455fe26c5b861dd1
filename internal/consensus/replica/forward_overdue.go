package replica

import (
	"cmp"

	"veche/raft"
)

// Forwarded commands that are overdue may be lost, or may still be on a slow link. Copies of large ones would fill that
// link, so the member first sends an empty batch after them. The leader refuses that if it lacks the batch before it.
// Copies follow in the end even without a refusal, since the refusal of the commands themselves may have been lost.

// doubt is what a member has done about overdue commands.
type doubt struct {
	waited raft.Duration // beyond the usual timeout
	asked  uint64        // the number of the first empty batch since all commands were sent, or 0
}

// mayBeUnderWay reports whether a slow link would explain why the commands are overdue.
func (g *Group) mayBeUnderWay() bool {
	return g.leader != g.self && !g.paused && g.doubt.waited < min(raft.Duration(g.window.bytes/slowBytes)*slowTime, retryMax)
}

// askAboutBatches sends an empty batch, and waits for one more timeout.
func (g *Group) askAboutBatches(now raft.Time, out *Effects) {
	g.batch++
	g.send(g.leader, raft.Message{Kind: raft.KindPropose, Propose: raft.Propose{Batch: g.batch}}, out)
	g.doubt, g.retryAt = doubt{g.doubt.waited + g.retry, cmp.Or(g.doubt.asked, g.batch)}, now+raft.Time(g.retry)
}
