package progress

import (
	"fmt"
	"slices"
	"testing"

	"veche/raft"
)

// slowDown delays the messages of a member, and has its core notice that.
func (m *member) slowDown(ms raft.Duration) {
	m.way, m.Delay = ms*raft.Millisecond, 2*ms*raft.Millisecond
}

func (p *panel) freeze(m *member, seconds float64) {
	m.frozen = true
	p.pass(seconds)
	m.frozen = false
}

func (p *panel) elect(k int) {
	for _, m := range p.m {
		m.Role, m.Leader, m.Term = raft.Follower, p.m[k].self, m.Term+1
	}
	p.m[k].Role = raft.Leader
}

// stays fails if a member was called slow or has named a successor, or if no probes were sent.
func (p *panel) stays() {
	p.t.Helper()
	p.neverHad("slow", "relieved")
	if !p.m[0].probed(p.m[0].peers[0]) {
		p.t.Error("no probes arrive")
	}
	for _, m := range p.m {
		if len(m.successors) != 0 {
			p.t.Errorf("member %d has named the successors %v", m.self, m.successors)
		}
	}
}

// Goal: a leader with a slow link transfers leadership and keeps its clients. It is reported while the link is slow.
func TestReach_SlowLeaderGivesWay(t *testing.T) {
	for _, n := range []int{3, 5} {
		p := newPanel(t, n)
		l := p.m[0]
		l.slowDown(400)
		p.after(3, "", "", "")
		p.after(3, "slow+relieved", "", "")
		if got := l.Verdict().Own.Waited; got < 800*raft.Millisecond || got > 900*raft.Millisecond {
			t.Errorf("a round trip of 800 ms counts as %d ns", got)
		}
		if p.pass(1); !slices.Equal(l.successors, []raft.NodeID{2}) {
			t.Errorf("the successors are %v", l.successors)
		}
		p.elect(1)
		p.after(30, "slow+relieved", "", "")
		if v := p.m[1].Verdict(); Of(&v, 1).Cause != Slow || !l.orders.Abstain || len(l.successors) != 1 {
			t.Errorf("the new leader has %+v, and the former one %+v", v, l.orders)
		}
		l.slowDown(150) // too little for the cause to begin
		p.after(5, "slow+relieved")
		l.slowDown(0)
		p.after(2, "", "", "")
		if p.pass(3); l.probed(l.peers[0]) {
			t.Error("the probes go on")
		}
		p.neverHad("away", "link", "blocked")
	}
}

// Goal: a slow member sends its clients away while it applies entries late, however long its timeout has grown.
func TestReach_SlowMemberThatLagsKeepsNoClients(t *testing.T) {
	p := newPanel(t, 3)
	m := p.m[1]
	m.Timeout = 10 * raft.Second
	p.elect(1)
	m.slowDown(400)
	p.pass(7)
	p.elect(0)
	p.after(2, "", "slow+relieved", "")
	p.commit(0, 2)
	m.Commit = p.m[0].Commit
	p.after(1.5, "", "slow+relieved", "")
	p.after(1, "", "slow+relieved+away", "")
	p.commit(0, 1, 2)
	p.after(0.5, "", "slow+relieved", "")
}

// Goal: a leader stays unless it is slow, and a majority without it is much quicker.
func TestReach_LeaderStaysIfNoneDoesMuchBetter(t *testing.T) {
	for _, ms := range [][]raft.Duration{
		{300, 300, 300}, {400, 150, 150}, {400, 0}, {400, 0, 400}, {400, 0, 0, 400, 400}, {150, 0, 0},
	} {
		t.Run(fmt.Sprint(ms), func(t *testing.T) {
			p := newPanel(t, len(ms))
			for k, m := range p.m {
				m.slowDown(ms[k])
			}
			p.m[0].Delay = raft.Second
			p.pass(30)
			p.stays()
		})
	}
}

// Goal: the zeros in the probes of an earlier release count as no measurement, and not as a quick one.
func TestReach_EarlierReleaseIsNoRelief(t *testing.T) {
	p := newPanel(t, 3)
	p.m[0].slowDown(400)
	p.m[2].noEchoes = true
	p.pass(30)
	p.stays()

	p = newPanel(t, 5)
	p.m[0].slowDown(400)
	p.m[1].noEchoes = true
	if p.after(7, "slow+relieved"); !slices.Equal(p.m[0].successors, []raft.NodeID{3}) {
		t.Errorf("the successors are %v", p.m[0].successors)
	}
}

// Goal: one pause of any length shows nothing, and neither do two that are far apart.
func TestReach_OnlyRepeatedPausesCount(t *testing.T) {
	p := newPanel(t, 3)
	l := p.m[0]
	l.Delay = raft.Second
	for _, seconds := range []float64{1.2, 20, 1.2} {
		p.pass(31)
		p.freeze(l, seconds)
	}
	p.pass(10)
	p.stays()
	p.freeze(l, 1.2)
	if p.after(4.5, "slow+relieved", "", ""); len(l.successors) == 0 {
		t.Error("it names no successor")
	}
	p.elect(1)
	p.after(20, "", "", "")
}

func TestReach_PausesOfAllAreNoCause(t *testing.T) {
	p := newPanel(t, 3)
	p.m[0].Delay = raft.Second
	for range 10 {
		p.now += raft.Time(1200 * raft.Millisecond)
		p.pass(2)
	}
	p.stays()
}

// Goal: if it is the load of a leader that makes it slow, leadership does not circle. Method: the delay moves with it.
func TestReach_FormerLeaderRests(t *testing.T) {
	for n, most := range map[int]int{3: 1, 5: 2} {
		p := newPanel(t, n)
		l, transfers := p.m[0], 0
		l.slowDown(400)
		for range 60 {
			if p.pass(1); len(l.successors) != 0 {
				next := int(l.successors[0] - 1)
				l.slowDown(0)
				l.successors, l = nil, p.m[next]
				l.slowDown(400)
				p.elect(next)
				transfers++
			}
		}
		if transfers != most {
			t.Errorf("%d transfers in a minute among %d members", transfers, n)
		}
		if p.pass(15); len(l.successors) == 0 {
			t.Errorf("the rest never ends among %d members", n)
		}
	}
}

// Goal: an election needs the disks of a majority, so a slow leader waits until those have passed a test.
func TestReach_SuccessorHasPassedATest(t *testing.T) {
	for n, want := range map[int][]raft.NodeID{3: nil, 5: {3}} {
		p := newPanel(t, n)
		p.m[0].slowDown(400)
		p.m[1].sync = never
		if p.pass(20); p.m[0].Verdict().Own.Cause != Slow || !slices.Equal(slices.Compact(p.m[0].successors), want) {
			t.Errorf("among %d it has %q, and the successors %v", n, p.m[0].show(), p.m[0].successors)
		}
	}
}

func TestReach_SuccessorHasNoCause(t *testing.T) {
	p := newPanel(t, 3)
	p.m[0].slowDown(400)
	p.m[1].Machine = Step(0, true)
	p.after(10, "slow+relieved", "state_machine+relieved+away", "")
	if got := p.m[0].successors; len(got) < 2 || slices.Contains(got, 2) { // it tries again while it leads
		t.Errorf("the successors are %v", got)
	}
}

// Goal: a leader that has given way, and is elected again for its priority, stays until its rest ends.
func TestReach_LeaderGivesWayOnceAMinute(t *testing.T) {
	p := newPanel(t, 3)
	l := p.m[0]
	l.slowDown(400)
	p.pass(7)
	p.elect(1)
	p.pass(1)
	p.elect(0)
	if p.after(50, "slow+relieved"); len(l.successors) != 1 {
		t.Errorf("the successors are %v", l.successors)
	}
	if p.pass(15); len(l.successors) < 2 {
		t.Error("the rest never ends")
	}
}

// Goal: a leader that applies ever later gives way, but only to a voter that keeps pace and can be elected.
func TestReach_LeaderThatIsBehindGivesWay(t *testing.T) {
	for name, x := range map[string]struct {
		steps []int // the tenths of a second that each member needs for an entry; 0 for one whose disk hangs
		want  []raft.NodeID
	}{
		"alone":                {[]int{5, 1, 1}, []raft.NodeID{2}},
		"by long steps":        {[]int{25, 1, 1}, []raft.NodeID{2}},
		"with a follower":      {[]int{5, 5, 1}, []raft.NodeID{3}},
		"beside a hung disk":   {[]int{5, 0, 1}, []raft.NodeID{3}},
		"with all":             {[]int{5, 5, 5}, nil},
		"without enough disks": {[]int{5, 1, 0, 0, 0}, nil},
	} {
		p := newPanel(t, len(x.steps))
		for n := range 300 {
			for k, m := range p.m {
				if x.steps[k] == 0 {
					m.sync = never
				}
				m.LastIndex, m.Received, m.Commit = raft.Index(n), raft.Index(n), raft.Index(n)
				m.Applied = raft.Index(n / max(x.steps[k], 1))
				m.Machine = Step(uint64(m.Applied), m.Applied < m.Commit)
			}
			p.pass(0.1)
		}
		if l := p.m[0]; l.Verdict().Own.Cause == None || !slices.Equal(slices.Compact(l.successors), x.want) {
			t.Errorf("%s: the leader has %q, and the successors %v", name, l.show(), l.successors)
		}
	}
}
