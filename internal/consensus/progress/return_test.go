package progress

import (
	"testing"

	"veche/raft"
)

// restart restarts a member with some entries in its log.
func (p *panel) restart(k int, entries raft.Index) *member {
	m := p.m[k]
	m.boot++
	m.Monitor, m.orders, m.Tested = NewMonitor(m.self, 4000*uint64(m.boot)), Orders{}, 0
	m.LastIndex, m.Received, m.Applied = entries, entries, 0
	return m
}

// withLog returns three members that have applied 100 entries.
func withLog(t *testing.T) *panel {
	p := newPanel(t, 3)
	for range 100 {
		p.commit(0, 1, 2)
	}
	p.pass(1)
	return p
}

func (p *panel) returning(m *member, want bool) {
	p.t.Helper()
	if got := m.Verdict().Returning; got != want {
		p.t.Errorf("at %d ms member %d is returning: %v", p.now/1e6, m.self, got)
	}
}

// Goal: a member that restarts is away long before the timeout ends, and is judged like any other once it was level.
func TestReturn_AwayUntilLevel(t *testing.T) {
	p := withLog(t)
	m := p.restart(1, 50)
	p.after(0.3, "", "", "")
	p.returning(m, true)
	p.after(0.5, "", "behind+relieved+away", "")
	m.Received, m.Applied = 100, 99
	p.after(10, "", "behind+relieved+away", "")
	p.returning(m, true)
	m.Applied = 100
	p.after(0.2, "", "", "")
	p.returning(m, false)
	m.ever = ""
	p.commit(0, 2)
	m.Received++
	p.pass(3)
	p.neverHad("behind", "away")
}

// Goal: it is not enough to reach the first commit index that it has heard, if the leader is far ahead by then.
func TestReturn_MustKeepPace(t *testing.T) {
	p := withLog(t)
	m := p.restart(1, 100)
	p.pass(1)
	p.commit(0, 2)
	m.Received++
	p.pass(1)
	m.Applied = 100
	p.after(1, "", "behind+relieved+away", "")
	m.Applied++
	p.after(0.2, "", "", "")
}

// Goal: under a load that delays all members alike, a member that has restarted needs to do no better than the others.
func TestReturn_LevelWithALoadedLeader(t *testing.T) {
	p := withLog(t)
	var m *member
	for step := range 80 {
		if step == 30 {
			m = p.restart(1, 100)
		}
		p.commit()
		for _, each := range p.m {
			each.Received, each.Applied = p.m[0].Commit, p.m[0].Commit-8
		}
		p.pass(0.1)
	}
	if p.after(0, "", "", ""); m.behind.waited() < timeoutMin/4 {
		t.Errorf("entries wait only %d ns", m.behind.waited())
	}
	p.returning(m, false)
}

func TestReturn_QuickMemberIsNeverAway(t *testing.T) {
	p := withLog(t)
	m := p.restart(1, 100)
	m.Applied = 100
	p.pass(0.15)
	p.returning(m, false)
	p.neverHad("behind", "relieved")
}

// Goal: whatever the state of its leader, a member that has restarted holds its clients for only half a second.
func TestReturn_HoldsClientsBriefly(t *testing.T) {
	for name, change := range map[string]func(leader *member){
		"silent leader": func(leader *member) { leader.silent = true },
		"stuck leader":  func(leader *member) { leader.Deleted = true },
	} {
		t.Run(name, func(t *testing.T) {
			p := withLog(t)
			m := p.restart(1, 100)
			change(p.m[0])
			if p.pass(0.7); !m.Verdict().Away {
				t.Errorf("it has %q", m.show())
			}
		})
	}
}

// Goal: clients are sent away only after a restart, and only if there is a leader.
func TestReturn_NeedsALeader(t *testing.T) {
	for name, x := range map[string]struct {
		change    func(p *panel, m *member)
		returning bool
	}{
		"no leader": {func(_ *panel, m *member) { m.Leader = 0 }, true},
		"leader without reports": {func(p *panel, m *member) {
			p.m[0].Reports, m.Config.Members[0].Level = false, raft.LevelRoom
		}, false},
		"it leads":   {func(_ *panel, m *member) { m.Leader, m.Role = m.self, raft.Leader }, false},
		"founding":   {func(_ *panel, m *member) { m.LastIndex = 0 }, false},
		"learner":    {func(_ *panel, m *member) { m.Config.Voters = []raft.NodeID{1, 3} }, false},
		"lacks room": {func(_ *panel, m *member) { m.Paused = true }, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := withLog(t)
			m := p.restart(1, 100)
			m.Commit = 100
			x.change(p, m)
			if p.pass(3.5); m.ever != "" {
				t.Errorf("it has %q", m.show())
			}
			p.returning(m, x.returning)
		})
	}
}
