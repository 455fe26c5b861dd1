package space

import (
	"slices"

	"veche/internal/consensus/replica"
	"veche/raft"
)

// This file runs a member's Repairer, as package host does.

// mending is the state of a member's Repairer.
type mending struct {
	repairer replica.Repairer
	received []raft.Message
	at       raft.Time             // when it is planned to run, or 0
	batches  []*replica.ApplyBatch // that are not applied; the first one may be blocked
	blocked  bool
}

// mendAt plans a run of the Repairer.
func (m *member) mendAt(at raft.Time) {
	if at == raft.Never || m.mending.at != 0 && m.mending.at <= at {
		return
	}
	m.mending.at = at
	m.after(raft.Duration(at-m.w.now), func() {
		if m.mending.at == at {
			m.mend()
		}
	})
}

// wakeRepairer plans a run if the Disk has asked for one.
func (m *member) wakeRepairer() {
	select {
	case <-m.disk.Woken():
		m.mendAt(m.w.now + raft.Time(m.w.latency()))
	default:
	}
}

func (m *member) mend() {
	status := m.group.Core().Status()
	out := m.mending.repairer.Mend(replica.MendInput{Now: m.w.now, Status: &status, Received: m.mending.received,
		View: func(f func()) { f() }})
	m.mending.received, m.mending.at = nil, 0
	m.loop.Mended(group, out.Send)
	for _, n := range out.Notes {
		if slices.Contains(n.Details, any("the log")) {
			m.w.count["repaired from the log"]++
		}
	}
	for _, command := range out.Commands {
		m.submit(command, func(replica.Result) {})
	}
	if out.Skip != 0 {
		m.loop.Change(group, &replica.Request{Waiter: waiter(func(replica.Result) {})}, replica.SkipBlocked(out.Skip))
	}
	if out.Retry && m.mending.blocked {
		m.queue(1, func() { m.mending.blocked = false; m.applyBatches() })
	}
	m.turn()
	m.mendAt(out.Wake)
}

// applyBatches applies batches until one is blocked.
func (m *member) applyBatches() {
	for q := &m.mending; len(q.batches) > 0 && !q.blocked; {
		if q.blocked = !m.applyBatch(q.batches[0]); !q.blocked {
			q.batches = slices.Delete(q.batches, 0, 1)
		}
	}
}
