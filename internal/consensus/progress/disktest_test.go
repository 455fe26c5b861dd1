package progress

import (
	"fmt"
	"testing"

	"veche/raft"
)

// withDisks returns members whose syncs take some milliseconds, one after the other.
func withDisks(t *testing.T, ms ...raft.Duration) *panel {
	p := newPanel(t, len(ms))
	for k, m := range p.m {
		m.sync, m.serial = ms[k]*raft.Millisecond, true
	}
	return p
}

func (p *panel) tests() (n uint64) {
	for _, m := range p.m {
		n += m.orders.Test
	}
	return n
}

// Goal: the time that a test takes on a slow disk causes no further test, and makes no write behind it look stuck.
func TestDiskTest_TestsOfSlowDisksEnd(t *testing.T) {
	for _, ms := range [][]raft.Duration{
		{600, 600, 600}, {1200, 1200, 1200}, {0, 0, 0, 1200, 1200}, {1200, 1200, 0, 0, 0}, {0, 1200, 0}, {1200, 0, 0},
	} {
		for _, writes := range []uint64{0, 1} {
			t.Run(fmt.Sprint(ms, writes), func(t *testing.T) {
				p := withDisks(t, ms...)
				diskTest := p.m[0].Try()
				p.pass(0.3)
				for _, m := range p.m {
					m.Stored.Given += writes
				}
				p.pass(6)
				tests := p.tests()
				if p.pass(30); !p.m[0].Over(diskTest) || tests < uint64(len(ms)) || p.tests() != tests {
					t.Errorf("%d tests have become %d", tests, p.tests())
				}
				p.neverHad("disk", "relieved", "blocked")
			})
		}
	}
}

// Goal: disks that were all stuck, and are now only slow, do not keep each other so with their tests.
func TestDiskTest_TestsEndAfterAStall(t *testing.T) {
	p := withDisks(t, 5000, 5000, 5000)
	p.m[0].Stored.Given++
	p.after(8, "disk+blocked", "disk+blocked", "disk+blocked")
	for _, m := range p.m {
		m.sync = 1200 * raft.Millisecond
	}
	p.after(10, "", "", "")
	tests := p.tests()
	if p.pass(30); p.tests() != tests {
		t.Errorf("%d tests have become %d", tests, p.tests())
	}
}

// Goal: a state machine may write to a throttled disk, and a restart would not help it then.
func TestDiskTest_MachineBehindASlowDiskIsNotHung(t *testing.T) {
	for ms, want := range map[raft.Duration]Cause{0: Machine, 800: Disk} {
		p := withDisks(t, 0, ms, 0)
		m := p.m[1]
		m.Machine = Step(0, true)
		p.commit(0, 2)
		p.pass(3.5)
		for range 20 {
			p.pass(0.5)
			v := m.Verdict()
			certain := v.Own.Waited >= CertainAfter(0)
			if v.Own.Cause != want || certain && (!v.Away || NeedsRestart(&v, m.Status) != (want == Machine)) {
				t.Fatalf("with syncs of %d ms it has %+v", ms, v)
			}
		}
	}
}

// Goal: the cause does not alternate if the tests of the disk take about as long as its limit.
func TestDiskTest_CauseOfAWaitingMachineSettles(t *testing.T) {
	p := withDisks(t, 600, 600, 600)
	m := p.m[1]
	m.Machine = Step(0, true)
	p.commit(0, 2)
	p.pass(10)
	m.ever = ""
	p.after(20, "", "disk+relieved+away", "")
	p.neverHad("state_machine")
}
