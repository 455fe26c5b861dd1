package testbed

import "veche/raft"

// HangMachine makes the state machine hang at its next entry, with its lock held.
// That lasts until HealMachine, also in later processes.
func (m *Member) HangMachine() {
	m.c.Helper()
	m.c.virtualFault("hang the state machine of %s", m)
	m.disk.change(func() { m.disk.hungMachine = true })
}

// HealMachine lets the state machine go on.
func (m *Member) HealMachine() {
	m.c.Helper()
	m.c.virtualFault("heal the state machine of %s", m)
	m.disk.change(func() { m.disk.hungMachine = false })
}

// applied is platform.Platform.Applied.
func (p *guest) applied(raft.Index, raft.Term, bool) {
	d := p.m.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.hungMachine && p.alive.Err() == nil {
		d.changed.Wait()
	}
}
