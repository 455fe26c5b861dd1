package whole

import (
	"math/rand/v2"
	"slices"
	"time"

	"veche/internal/dev/testbed"
)

// A group is the machines of one cluster and of its stewards.
type group struct {
	*run
	machines []*testbed.Member
	masters  *masters
	recovers func() // waits until all of it works
}

// A fault strikes a running machine of a group, and returns what ends it.
type fault func(g *group, m *testbed.Member) (end func())

var machineFaults = slices.Concat(
	processFaults, linkFaults, []fault{resetConnections, delayLinks, slowDisk}, diskFaults,
)

var processFaults = []fault{
	kill,
	func(g *group, m *testbed.Member) func() { m.Stop(); return func() { g.start(m) } },
	pause,
}

var linkFaults = []fault{
	func(g *group, m *testbed.Member) func() { m.Cut(g.Others(m)...); return g.Heal },
	func(g *group, m *testbed.Member) func() { m.Cut(g.someBut(m)...); return g.Heal },
	func(g *group, m *testbed.Member) func() { m.CutTo(g.someBut(m)...); return g.Heal },
	func(g *group, m *testbed.Member) func() { m.Lose(g.someBut(m)...); return g.Heal },
	func(g *group, m *testbed.Member) func() { m.LoseLarge(1400, g.someBut(m)...); return g.Heal },
}

var diskFaults = []fault{
	hangDisk,
	func(_ *group, m *testbed.Member) func() { m.HangMachine(); return m.HealMachine },
	fillDisk,
}

func kill(g *group, m *testbed.Member) func() { m.Kill(); return func() { g.start(m) } }

func pause(_ *group, m *testbed.Member) func() { m.Pause(); return m.Resume }

func hangDisk(_ *group, m *testbed.Member) func() { m.HangDisk(); return m.HealDisk }

func fillDisk(g *group, m *testbed.Member) func() {
	m.FillDisk(pick[int64](g.draws, 0, 1<<20))
	return m.HealDisk
}

func resetConnections(g *group, m *testbed.Member) func() {
	odds := pick(g.draws, 4, 16, 64)
	m.ResetAt(func([]byte) bool { return rand.IntN(odds) == 0 }, g.Others(m)...)
	return g.Heal
}

func delayLinks(g *group, m *testbed.Member) func() {
	m.Delay(upTo(g.draws, 400*time.Millisecond), g.Others(m)...)
	return g.Heal
}

func slowDisk(g *group, m *testbed.Member) func() {
	m.SlowDisk(upTo(g.draws, pick(g.draws, 400*time.Millisecond, 3*time.Second)))
	return m.HealDisk
}

// blackout kills all machines of a group, and so needs a round of its own.
func blackout(g *group, _ *testbed.Member) func() {
	for _, m := range g.machines {
		m.Kill()
	}
	return func() {
		for _, m := range g.machines {
			g.start(m)
		}
	}
}

// epidemic leaves one, some or all machines half alive in the same way, for long enough that they act on it.
func epidemic(g *group, m *testbed.Member) func() {
	strike := pick(g.draws, (*testbed.Member).HangDisk, (*testbed.Member).HangMachine, func(m *testbed.Member) { m.LoseLarge(1400, g.Others(m)...) })
	victims := append(pick(g.draws, nil, g.someBut(m)), m)
	for _, m := range victims {
		strike(m)
	}
	g.Pass(ttl)
	return func() {
		g.Heal()
		for _, m := range victims {
			m.HealDisk()
			m.HealMachine()
		}
	}
}

// deal deals faults into rounds of up to three, and adds an epidemic. Half of the runs also get a blackout.
func (r *run) deal(faults []fault) (rounds [][]fault) {
	deck := slices.Clone(faults)
	r.draws.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
	for len(deck) > 0 {
		n := min(pick(r.draws, 1, 2, 3, 3), len(deck))
		rounds, deck = append(rounds, deck[:n]), deck[n:]
	}
	if oneIn(r.draws, 2) {
		rounds = append(rounds, []fault{blackout})
	}
	return append(rounds, []fault{epidemic})
}

// suffer lets the faults of a round overlap in each group, on different machines. It ends them, but awaits no recovery.
func (r *run) suffer(round []fault, groups []*group) {
	var ends []func()
	for _, g := range groups {
		victims := r.draws.Perm(len(g.machines))
		for _, strike := range round {
			m := g.machines[victims[0]]
			victims = slices.DeleteFunc(victims, func(k int) bool { return g.machines[k].IP == m.IP })
			g.Pass(upTo(r.draws, 400*time.Millisecond))
			ends = append(ends, strike(g, m))
		}
	}
	r.Pass(upTo(r.draws, 2*ttl))
	for _, k := range r.draws.Perm(len(ends)) {
		ends[k]()
	}
	r.Pass(upTo(r.draws, ttl))
	for _, g := range groups {
		g.mustRun()
	}
}

// someBut draws at least one of the group's other machines. A machine that is alone gets those outside its group.
func (g *group) someBut(m *testbed.Member) []*testbed.Member {
	others := slices.DeleteFunc(slices.Clone(g.machines), func(other *testbed.Member) bool { return other == m })
	if len(others) == 0 {
		return g.Others(m)
	}
	g.draws.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	return others[:1+g.draws.IntN(len(others))]
}

// start starts the process of a machine again, and its application if it has one.
func (g *group) start(m *testbed.Member) {
	if m.Start(); m.App() != nil {
		g.masters.campaign(m)
	}
}

// mustRun ends the test if a process has exited by itself.
func (g *group) mustRun() {
	for _, m := range g.machines {
		if !m.Runs() {
			g.Fatalf("%s has exited: %v", m, m.Exit())
		}
	}
}
