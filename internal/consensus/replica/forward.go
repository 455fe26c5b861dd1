package replica

import (
	"slices"

	"veche/raft"
)

// batchShift puts the boot in the high bits of a batch number, so that a late refusal of an
// earlier boot's batch is not mistaken for one of this boot's.
const batchShift = 40

// latestBatch is the number of the latest batch that a process of another member forwarded
// here.
type latestBatch struct {
	from  raft.NodeID
	boot  raft.Boot
	batch uint64
}

// forward sends commands to the leader, in as few messages as their size limits allow. When
// its log is full, a leader accepts only messages in which all commands make room.
func (g *Group) forward(due []*Request, out *Effects) {
	for len(due) > 0 {
		n, bytes := 0, 0
		for n < len(due) && n < forwardEntriesMax && (n == 0 || bytes+len(due[n].data) <= g.batchBytesMax) {
			if g.split && g.makesRoom(due[n]) != g.makesRoom(due[0]) {
				break
			}
			if n > 0 && !g.config.Allows(due[n].level) {
				break // its refusal must not take others along
			}
			bytes += len(due[n].data)
			n++
		}
		g.batch++
		entries := make([]raft.Entry, n)
		for k, r := range due[:n] {
			entries[k] = raft.Entry{Kind: raft.EntryCommand, Data: r.data}
			r.batch = g.batch
		}
		batch := raft.Propose{Batch: g.batch, First: g.sentFirst, Entries: entries}
		g.send(g.leader, raft.Message{Kind: raft.KindPropose, Propose: batch}, out)
		g.sentFirst = false
		due = due[n:]
	}
}

func (g *Group) makesRoom(r *Request) bool {
	makesRoom := g.cfg.Raft.MakesRoom
	return makesRoom != nil && makesRoom(r.data)
}

// mayStep reports whether a message may be passed to the core.
//
// A batch of forwarded commands must be well-formed, and the next one of its sender's boot,
// or the first of a series. If one is missing, the sender starts a new series, so that its
// commands keep their order. One that is not above the last was duplicated or overtaken on
// the way. Appending a duplicate would do no harm, but refusing it would: its sender would
// mistake this for a refusal of the first copy, which may be in the log. A leader accepts
// only batches of its own term, because it remembers their numbers only during that term:
// after a restart it leads in another one.
//
// The reply to an old number contains the latest one, so that the sender continues after
// it.
func (g *Group) mayStep(m *raft.Message, out *Effects) bool {
	switch m.Kind {
	case raft.KindPropose:
	case raft.KindProposeReply: // only the member that received the batch may refuse it
		return m.ProposeReply.Reason == raft.ReasonNone || m.From == g.sentTo.leader
	default:
		return true
	}
	p := &m.Propose
	if g.core.Role() == raft.Leader && m.Term != g.core.Term() {
		g.ignored++
		return false
	}
	h := g.batchOf(m.From, m.Boot)
	switch {
	case h == nil, h.batch == p.Batch:
		g.ignored++
		return false
	case h.batch != 0 && before(p.Batch, h.batch):
		g.ignored++
		g.send(m.From, raft.Message{Kind: raft.KindProposeReply, ProposeReply: raft.ProposeReply{Batch: h.batch, Leader: g.leader}}, out)
		return false
	case !p.First && p.Batch != h.batch+1:
		g.ignored++
		g.send(m.From, raft.Message{Kind: raft.KindProposeReply, ProposeReply: raft.ProposeReply{Batch: p.Batch, Reason: raft.ReasonGap, Leader: g.leader}}, out)
		return false
	}
	for k := range p.Entries {
		e := &p.Entries[k]
		s, _, err := splitStamp(e.Data)
		if err != nil || e.Kind != raft.EntryCommand || s.member != m.From {
			g.ignored++
			return false
		}
	}
	h.batch = p.Batch
	return true
}

// batchOf returns the latestBatch of a member's process, or nil if id is not a member. A
// new process may have any boot; if a member has too many of them, the oldest is dropped.
func (g *Group) batchOf(id raft.NodeID, boot raft.Boot) *latestBatch {
	first, rows := 0, 0
	for k, h := range slices.Backward(g.batches) {
		switch {
		case h.from == id && h.boot == boot:
			return &g.batches[k]
		case h.from == id:
			first, rows = k, rows+1
		}
	}
	if _, member := g.config.Member(id); !member {
		return nil
	}
	if rows == heardBoots {
		g.batches = slices.Delete(g.batches, first, first+1)
	}
	g.batches = append(g.batches, latestBatch{from: id, boot: boot})
	return &g.batches[len(g.batches)-1]
}

// refusedBatch handles the reply to a forwarded batch: a refusal, or the number of the
// latest batch that the receiver has from this member.
func (g *Group) refusedBatch(p *raft.ProposeReply, now raft.Time, out *Effects) {
	if p.Reason == raft.ReasonNone {
		if before(g.batch, p.Batch) {
			g.batch = p.Batch
			g.sendAll()
		}
		return
	}
	again := p.Reason == raft.ReasonGap
	if again && g.doubt.asked != 0 && !before(p.Batch, g.doubt.asked) {
		g.sendAllSoon(now)
	}
	if p.Reason == raft.ReasonLogFull && !g.split {
		g.split, again = true, true
	}
	for r := range g.window.all {
		if r.state != requestForwarded || r.batch != p.Batch {
			continue
		}
		if byLeader(p.Reason) { // else the refuser may have appended an earlier copy as leader, and restarted since
			r.copies--
		}
		if again {
			g.sendAllSoon(now)
		} else {
			g.refused(r, p.Reason, now, out)
		}
	}
}

// byLeader reports whether only a leader refuses for that reason.
func byLeader(why raft.Reason) bool {
	switch why {
	case raft.ReasonOverloaded, raft.ReasonLogFull, raft.ReasonTooLarge, raft.ReasonTransferring, raft.ReasonLevel, raft.ReasonNotReady:
		return true
	}
	return false
}
