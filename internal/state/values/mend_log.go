package values

import (
	"veche/internal/state/store"
	"veche/raft"
)

// A value that was put since the last snapshot is also in the log. The next snapshot would discard that copy, so
// the Repairer searches the log before there is a verdict. It does so only if the first request has brought no copy.

// askForLog asks for the commands in this member's log.
func (m *Repairer) askForLog() {
	if m.in.Now >= m.logAt {
		m.logAt = m.in.Now + raft.Time(askEvery)
		m.out.Send = append(m.out.Send, raft.Message{To: m.in.Status.Self})
	}
}

// searchLog repairs the values that some commands put.
func (m *Repairer) searchLog(commands []raft.Entry) {
	dm, byKey := &m.d.damage, map[string][]*want{}
	dm.with(func() {
		for id, w := range dm.wants {
			if !w.searched && (!dm.blocked.stuck || dm.blocked.on != id) {
				byKey[string(w.id.Key())] = append(byKey[string(w.id.Key())], w)
			}
			w.searched = true
		}
	})
	for _, e := range commands {
		c, _ := store.Decode(e.Data) // a malformed one puts nothing
		c.Puts(func(p *store.Put) {
			for i, w := range byKey[string(p.Key)] {
				if w != nil && w.id.Matches(p.Value) {
					m.repair(w.id, p.Value, "the log")
					byKey[string(p.Key)][i] = nil
				}
			}
		})
	}
}
