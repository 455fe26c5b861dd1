package progress

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"veche/raft"
)

const tick, never = 50 * raft.Millisecond, 1000 * raft.Second

// A member is a Monitor with facts that a test sets. Only its disk works by itself.
type member struct {
	*Monitor
	Facts
	orders     Orders
	sync       raft.Duration // how long one takes
	syncing    raft.Duration
	losesLarge bool
	silent     bool
	freeUntil  raft.Duration // two tests after the last order without Stay
	ever       string        // the marks of show, from all looks

	boot       raft.Boot
	way        raft.Duration // is added to the time of each message from or to it
	frozen     bool          // it neither looks nor hears
	noEchoes   bool          // as in earlier releases
	serial     bool          // a sync serves only the writes and tests from before it began
	synced     func()        // ends such a sync
	successors []raft.NodeID // from all orders
}

// A letter is a message on its way.
type letter struct {
	raft.Message
	due raft.Time
}

// A panel is some members, of which the first leads.
type panel struct {
	t   *testing.T
	now raft.Time
	m   []*member

	post []letter
}

func newPanel(t *testing.T, n int) *panel {
	p, config := &panel{t: t}, raft.Configuration{}
	for id := range raft.NodeID(n) {
		config.Members, config.Voters = append(config.Members, raft.Member{ID: id + 1, Level: raft.LevelProgress}), append(config.Voters, id+1)
	}
	for _, id := range config.Voters {
		status := &raft.Status{Role: raft.Follower, Leader: 1, Config: config}
		p.m = append(p.m, &member{Monitor: NewMonitor(id, 400),
			Facts: Facts{Status: status, Timeout: timeoutMin, Reports: true}})
	}
	p.m[0].Role = raft.Leader
	p.pass(2)
	return p
}

func (p *panel) pass(seconds float64) {
	for end := p.now + raft.Time(seconds*1e9); p.now < end; p.now += raft.Time(tick) {
		for _, m := range p.m {
			m.store()
			p.deliver()
			if !m.silent && !m.frozen && m.Due(p.now, m.Tested) {
				p.look(m)
			}
		}
	}
}

// store lets the disk work for a tick.
func (m *member) store() {
	given, test := m.Stored.Given, m.orders.Test
	if m.syncing += tick; !m.serial {
		if m.syncing >= m.sync || m.Stored.Done == given && m.Tested == test {
			m.Stored.Done, m.Tested, m.syncing = given, test, 0
		}
		return
	}
	if m.synced != nil && m.syncing >= m.sync {
		m.synced()
		m.synced = nil
	}
	if m.synced == nil && (m.Stored.Done != given || m.Tested != test) {
		m.syncing, m.synced = 0, func() { m.Stored.Done, m.Tested = given, test }
	}
}

func (p *panel) deliver() {
	p.post = slices.DeleteFunc(p.post, func(l letter) bool {
		to := p.m[l.To-1]
		if l.due > p.now || to.frozen {
			return false
		}
		to.Hear(&l.Message)
		return true
	})
}

func (p *panel) look(m *member) {
	m.orders = m.Look(p.now, &m.Facts)
	if !m.orders.Stay {
		m.freeUntil = m.now + 2*testEvery
	}
	m.ever += m.show()
	if m.orders.Successor != 0 {
		m.successors = append(m.successors, m.orders.Successor)
	}
	for _, message := range m.orders.Send {
		if to := p.m[message.To-1]; message.Kind != raft.KindProbe || !m.losesLarge && !to.losesLarge {
			if message.Kind == raft.KindProbe && (m.noEchoes || to.noEchoes) {
				clear(message.Value.Data)
			}
			message.From, message.Boot = m.self, m.boot
			p.post = append(p.post, letter{message, p.now + raft.Time(m.way+to.way)})
		}
	}
	p.deliver()
}

func (m *member) show() string {
	v := m.Verdict()
	text := v.Own.Cause.String()
	for k, holds := range []bool{v.Relieved, v.Away, v.Blocked, m.orders.Resign, m.now < m.freeUntil && m.Role == raft.Leader && v.Own.Cause == Disk} {
		if holds {
			text += "+" + []string{"relieved", "away", "blocked", "resigns", "yields"}[k]
		}
	}
	return text
}

func (p *panel) after(seconds float64, want ...string) {
	p.t.Helper()
	p.pass(seconds)
	for k, w := range want {
		if got := p.m[k].show(); got != w {
			p.t.Errorf("at %d ms member %d has %q, want %q", p.now/1e6, k+1, got, w)
		}
	}
}

func (p *panel) neverHad(marks ...string) {
	p.t.Helper()
	for _, m := range p.m {
		for _, mark := range marks {
			if strings.Contains(m.ever, mark) {
				p.t.Errorf("member %d has had %q", m.self, mark)
			}
		}
	}
}

// commit has the leader commit an entry that some members receive and apply.
func (p *panel) commit(at ...int) {
	p.m[0].LastIndex++
	p.m[0].Commit++
	for _, k := range at {
		p.m[k].Received, p.m[k].Applied = p.m[0].Commit, p.m[0].Commit
	}
}

func TestMonitor_IdleDisksAreTestedOnlyWhenAsked(t *testing.T) {
	p := newPanel(t, 3)
	p.m[1].sync = never
	if p.after(60, "", "", ""); p.m[0].orders.Test+p.m[1].orders.Test != 0 {
		t.Fatal("an idle member has tested its disk")
	}
	l := p.m[0]
	diskTest := l.Try()
	if p.pass(1.5); l.Over(diskTest) || l.Passed(diskTest, 2) || !l.Passed(diskTest, 1) || !l.Passed(diskTest, 3) {
		t.Fatal("the trial does not wait for just the hung disk")
	}
	if p.after(1, "", "disk+relieved", ""); !l.Over(diskTest) || len(l.Verdict().Findings) != 1 ||
		l.Verdict().Findings[0].Member != 2 {
		t.Fatalf("the leader has %+v", l.Verdict())
	}
	p.m[1].sync = 0
	p.after(1.5, "", "", "")
	tests := l.orders.Test
	if p.pass(60); l.orders.Test != tests {
		t.Error("the tests go on")
	}
}

func TestMonitor_HungDiskKeepsClientsWhileItApplies(t *testing.T) {
	p := newPanel(t, 3)
	p.m[1].sync, p.m[1].Stored.Given = never, 1
	p.commit(0, 1, 2)
	p.after(5, "", "disk+relieved", "")
	p.commit(0, 2)
	p.after(1.5, "", "disk+relieved+away", "")
}

// Goal: it makes no difference which disk had work first, and which resumes last.
func TestMonitor_NoReliefIfAllAreSlow(t *testing.T) {
	for _, ms := range [][]raft.Duration{{1e6, 1e6, 1e6}, {1e6, 1e6, 0}, {3000, 3000, 3000}, {2400, 1500, 1000}, {1e6}} {
		t.Run(fmt.Sprint(ms), func(t *testing.T) {
			p := newPanel(t, len(ms))
			for k, m := range p.m {
				m.sync = ms[k] * raft.Millisecond
			}
			p.m[0].Stored.Given++
			if p.pass(30); p.m[0].Verdict().Own.Cause != Disk || p.m[0].Verdict().Blocked != (ms[0] != 2400) {
				t.Errorf("the leader has %q", p.m[0].show())
			}
			for _, m := range p.m[1:] {
				m.sync = 0
			}
			p.pass(0.8)
			p.m[0].sync = 0
			p.after(5, "")
			p.neverHad("relieved", "yields")
		})
	}
}

func TestMonitor_ReliefNeedsAMajorityThatWorks(t *testing.T) {
	for want, third := range map[string]func(*member){
		"disk+relieved+yields": func(*member) {},
		"disk+blocked":         func(m *member) { m.silent = true },
		"disk":                 func(m *member) { m.Paused = true },
		"disk+yields":          func(m *member) { m.Reports, m.Config.Members[2].Level = false, raft.LevelRoom }, // as the core decides
	} {
		p := newPanel(t, 3)
		third(p.m[2])
		p.m[0].sync, p.m[0].Stored.Given = never, 1
		if p.after(4, want); !strings.Contains(want, "relieved") {
			p.neverHad("relieved")
		}
	}
}

// Goal: a leader does not give way to members whose reports are from before the fault.
func TestMonitor_ReliefNeedsATest(t *testing.T) {
	p := newPanel(t, 3)
	p.m[0].sync, p.m[0].Stored.Given = never, 1
	p.pass(0.4)
	p.m[2].silent = true
	if p.after(1.8, "disk"); p.m[0].heard(3) == nil {
		t.Error("the leader has no old report")
	}
	p.neverHad("relieved", "yields")
}

func TestMonitor_StateMachines(t *testing.T) {
	p := newPanel(t, 3)
	for _, m := range p.m {
		m.Machine = Step(0, true)
	}
	p.after(1.5, "", "", "")
	p.after(9, "state_machine", "state_machine", "state_machine")
	p.m[2].Machine = Step(1, false)
	p.after(1, "state_machine", "state_machine", "")
	p.after(2, "state_machine+relieved+away", "state_machine+relieved+away", "")
}

func TestMonitor_LeaderResignsOnlyIfOthersCould(t *testing.T) {
	for lossy, want := range []string{"+blocked", "link+blocked+resigns", "link+blocked", "link+blocked"} {
		p := newPanel(t, 3)
		for _, m := range p.m[:lossy] {
			m.losesLarge = true
		}
		p.m[0].LastIndex++
		if p.after(2.5, want); lossy != 1 {
			p.after(30, want)
			p.neverHad("resigns", "relieved")
		}
	}
}

// Goal: the leader gets the blame for its link, although the large write waits at a follower.
func TestMonitor_LostForwardShowsTheLeadersLink(t *testing.T) {
	p := newPanel(t, 3)
	p.m[0].losesLarge, p.m[1].Forwarded = true, Step(0, true)
	p.after(3, "link+blocked+resigns")
	p.neverHad("away")
}

func TestMonitor_SecondBadLinkAbstains(t *testing.T) {
	p := newPanel(t, 5)
	p.m[0].losesLarge, p.m[1].losesLarge, p.m[0].LastIndex = true, true, 1
	p.pass(1.5)
	for _, m := range p.m {
		if m.orders.Abstain != m.losesLarge {
			t.Errorf("member %d abstains: %v", m.self, m.orders.Abstain)
		}
	}
}

// Goal: clients do not come back to a link that only small entries pass.
func TestMonitor_LinkIsStuckUntilProbesPass(t *testing.T) {
	p := newPanel(t, 3)
	p.m[1].losesLarge, p.m[1].Forwarded = true, Step(0, true)
	p.after(2.5, "", "link+relieved+away", "")
	p.m[1].Forwarded = Step(0, false)
	p.after(20, "", "link+relieved+away", "")
	p.m[1].losesLarge = false
	p.after(1, "", "", "")
}

// Goal: a link that is only full is not stuck. Method: no probe passes, but 20 kB of large messages a second do, until those stop too.
func TestMonitor_FullLinkIsNotStuck(t *testing.T) {
	p := newPanel(t, 3)
	stops := p.now + raft.Time(30*raft.Second)
	for _, m := range p.m {
		m.Arriving = func(raft.NodeID) uint64 { return uint64(min(p.now, stops) / 50_000) }
	}
	if p.pass(5); len(p.m[0].report(&p.m[0].Facts).Probed) != 0 {
		t.Error("large messages count as probes although none are wanted")
	}
	p.m[1].losesLarge, p.m[1].Forwarded = true, Step(0, true)
	p.pass(25)
	p.neverHad("link")
	p.after(2, "", "link+relieved+away", "")
}

func TestMonitor_CatchingUpIsNotStuck(t *testing.T) {
	p := newPanel(t, 3)
	p.commit(0, 2)
	p.m[1].Restoring, p.m[1].Machine = true, Step(0, true)
	p.after(3.5, "", "", "")
	p.after(60, "", "behind+relieved+away", "")
	p.m[1].Restoring, p.m[1].Machine = false, Step(1, true) // the entries after the snapshot
	p.commit(0, 1, 2)
	p.after(0.5, "", "", "")
	p.neverHad("link", "state_machine", "disk")
}

func TestMonitor_SuspensionIsNoWait(t *testing.T) {
	p := newPanel(t, 1)
	p.m[0].Machine = Step(0, true)
	p.pass(0.2)
	p.now += raft.Time(never)
	p.after(1, "")
	p.after(1, "state_machine")
}

func TestTimeout_IsTwoSecondsWithEtcdsTimingToo(t *testing.T) {
	for _, ms := range [][3]raft.Duration{{300, 300, 2000}, {2000, 2000, 2000}, {10_000, 10_000, 5000}, {300, 6000, 6000}} {
		if got := Timeout(ms[0]*raft.Millisecond, ms[1]*raft.Millisecond); got != ms[2]*raft.Millisecond {
			t.Error(ms, got)
		}
	}
}

// Goal: only a follower whose disk waits is fed, once for each report, and only while few of its writes wait.
func TestMonitor_FeedsAFollowerWhoseDiskWaits(t *testing.T) {
	p := newPanel(t, 3)
	feeds := func() (n int) {
		for range raft.Second / tick {
			p.m[0].orders.Feeds = nil
			p.commit(0, 1, 2)
			p.pass(0.05)
			for _, f := range p.m[0].orders.Feeds {
				if n++; f != (Feed{2, 1}) {
					t.Errorf("the leader feeds %+v", f)
				}
			}
		}
		return n
	}
	hung := p.m[1]
	hung.Commit, p.m[2].Commit = 1, 1
	before := feeds()
	hung.sync, hung.Stored.Given = never, 1
	p.pass(1)
	during := feeds()
	hung.Stored.Given = unstoredMax
	p.pass(1)
	if after := feeds(); before != 0 || during < 3 || during > 6 || after != 0 {
		t.Errorf("%d, %d and %d feeds in a second", before, during, after)
	}
}

func TestMonitor_TellsOfAStalledPredecessor(t *testing.T) {
	p := newPanel(t, 3)
	elect := func(k int, want raft.Duration) {
		t.Helper()
		for _, m := range p.m {
			m.Role, m.Leader, m.Term = raft.Follower, p.m[k].self, m.Term+1
		}
		p.m[k].Role = raft.Leader
		if p.pass(4); (p.m[k].Verdict().StalledReign+raft.Second/2)/raft.Second != want/raft.Second {
			t.Errorf("the reign has lasted %d ns, want %d", p.m[k].Verdict().StalledReign, want)
		}
	}
	stall := func(k int) {
		p.m[k].sync, p.m[k].Stored.Given = never, 1
		p.pass(1)
	}
	elect(1, 0)
	stall(1)
	elect(2, reportedMax)
	stall(2)
	elect(0, 5*raft.Second)
	elect(0, 0) // it follows itself
}

// Goal: a leader stays once the other disks have paused, although they have passed their latest test.
func TestMonitor_LetsALeaderGoOnlyAfterATest(t *testing.T) {
	p := newPanel(t, 3)
	l := p.m[0]
	l.sync, l.Stored.Given = never, 1
	p.pass(0.8)
	free := l.freeUntil
	p.m[1].sync = never
	if p.pass(5); free == 0 || l.freeUntil != free {
		t.Errorf("it was free to go until %d ns, and then until %d", free, l.freeUntil)
	}
}
