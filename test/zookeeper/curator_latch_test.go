//go:build zookeeper && linux

package zookeeper

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"veche/internal/dev/child"
	"veche/internal/dev/testbed"
	"veche/internal/dev/testenv"
)

var latchFaults = flag.Int("latch-faults", 4, "how many faults Curator's LeaderLatch goes through")

const (
	latchSession = 4 * time.Second
	// The first candidates know one member each, so they share its fate as if they ran on its machine. The others know all.
	latchBound, latchFree = 3, 2
)

// A latchFault is a kill or a cut of a member.
type latchFault struct {
	name  string
	cut   bool
	own   bool   // it hits the master's member; otherwise it hits Raft's leader, and the master is elsewhere
	bound bool   // the master knows only its member
	role  string // of that member, unless it is empty
	brief bool   // it ends at a random moment, also around the end of the master's session
}

// The faults take turns. The first ones are those of the short run.
var latchFaultKinds = []latchFault{
	{name: "Raft's leader is killed, and the master is elsewhere", role: "follower"},
	{name: "a follower is cut off with the master", cut: true, own: true, bound: true, role: "follower"},
	{name: "Raft's leader is cut off with the master", cut: true, own: true, bound: true, role: "leader"},
	{name: "the member of a master that can move is killed", own: true},
	{name: "the member of a master that can move is cut off", cut: true, own: true},
	{name: "Raft's leader is killed, and the master is elsewhere", role: "follower"},
	{name: "the only member of the master is killed", own: true, bound: true},
	{name: "Raft's leader is cut off, and the master is elsewhere", cut: true, role: "follower"},
	{name: "a member is cut off with the master for a while", cut: true, own: true, bound: true, brief: true},
	{name: "Raft's leader is killed, and the master is elsewhere", role: "follower"},
}

// Goal: Curator's LeaderLatch never has two masters, and the death of Raft's leader disturbs no client of another member.
// Method: before each fault, masters give way until one is where the fault needs it. The candidates note when they are masters.
func TestCurator_LeaderLatch(t *testing.T) {
	t.Parallel()
	java := compileJava(t, "testdata/Latches.java")
	bed := processes(t, latchBound, testbed.Options{Proxied: true})
	l := &latches{Cluster: bed, random: rand.New(rand.NewPCG(testenv.Seed(t), 0))}
	l.program = bed.Spawn(command(slices.Concat(java, []string{fmt.Sprint(latchSession.Milliseconds())}, portsOf(bed), slices.Repeat([]string{strings.Join(portsOf(bed), ",")}, latchFree))))
	outcomes := map[string]int{}
	for i := range *latchFaults {
		f := latchFaultKinds[i%len(latchFaultKinds)]
		outcomes[f.name+": "+l.inflict(f)]++
		if _, err := judgeLeaderships(l.leaderships()); err != nil || t.Failed() {
			t.Fatalf("fault %d, %s: %v", i, f.name, err)
		}
	}
	var lines []string
	for outcome, n := range outcomes {
		lines = append(lines, fmt.Sprintf("%s (%d times)", outcome, n))
	}
	slices.Sort(lines)
	t.Logf("%d faults and %d reigns; at least %v passed between a master that was cut off and its successor\n%s",
		*latchFaults, len(l.leaderships()), slices.Min(append(l.margins, hang)), strings.Join(lines, "\n"))
}

// latches is a cluster and testdata/Latches.java.
type latches struct {
	*testbed.Cluster
	program *child.Process
	random  *rand.Rand
	margins []time.Duration // between a master that was cut off and its successor
}

type latchCandidate struct {
	Master              bool
	Member              string // its address, while it is connected
	Resignations, Drops int
}

type latchLeadership struct {
	Candidate   int
	First, Last time.Duration
}

func (l *latches) leaderships() (all []latchLeadership) {
	testenv.Check(l.T, json.Unmarshal([]byte(ask(l.program, "reigns")), &all))
	return all
}

// candidates returns the candidates, and the first that is a master, or −1.
func (l *latches) candidates() (all []latchCandidate, master int) {
	testenv.Check(l.T, json.Unmarshal([]byte(ask(l.program, "candidates")), &all))
	return all, slices.IndexFunc(all, func(c latchCandidate) bool { return c.Master })
}

// settle waits until all members and candidates are connected, and there is a master.
func (l *latches) settle() (all []latchCandidate, master int, leader *testbed.Member) {
	leader = l.StartAll()
	l.Until("all candidates are connected, with a master", func() bool {
		all, master = l.candidates()
		return master >= 0 && !slices.ContainsFunc(all, func(c latchCandidate) bool { return c.Member == "" })
	})
	return all, master, leader
}

// arrange replaces masters until one suits a fault, and returns the member to hit.
func (l *latches) arrange(f latchFault) (all []latchCandidate, master int, victim *testbed.Member) {
	l.Until("there is a master for: "+f.name, func() bool {
		all, master, victim = l.settle()
		member := l.Members[slices.Index(portsOf(l.Cluster), all[master].Member)]
		if f.role != "" && (member == victim) != (f.role == "leader") || f.own && f.bound != (master < latchBound) {
			ask(l.program, fmt.Sprint(master))
			return false
		}
		if f.own {
			victim = member
		}
		return true
	})
	return all, master, victim
}

// inflict causes a fault, ends it when it has had its effect, and says what has become of the master.
func (l *latches) inflict(f latchFault) string {
	before, master, victim := l.arrange(f)
	if f.cut {
		victim.Cut(l.Others(victim)...)
	} else {
		victim.Kill()
	}
	switch {
	case f.brief:
		l.Pass(time.Duration(l.random.Int64N(int64(latchSession * 3 / 2))))
	case f.bound:
		l.awaitSuccessor(master, f.cut)
	case f.own:
		l.Until("the master has moved", func() bool {
			all, now := l.candidates()
			return now >= 0 && all[master].Member != "" && all[master].Member != before[master].Member && all[master].Drops > before[master].Drops
		})
	default: // long enough for a session to end that the new leader does not renew
		l.Pass(latchSession * 5 / 4)
		if l.Leader() == victim {
			l.Fatal("Raft's leader was not replaced")
		}
	}
	if l.Heal(); f.cut { // a connection or session that the cut has doomed may still look alive, and must not count against the next fault
		l.Pass(latchSession)
	}
	after, now, _ := l.settle()
	for i, c := range before {
		if !f.own && !f.cut && c.Member != victim.ZooKeeperAddr() && after[i] != c && (i == master || after[i].Drops != c.Drops) {
			l.Errorf("a candidate on a surviving member was %+v, and is %+v", c, after[i])
		}
	}
	switch {
	case now != master:
		return "another took over"
	case after[master].Resignations > before[master].Resignations:
		return "it resigned, and was master again"
	}
	return "it stayed"
}

func (l *latches) awaitSuccessor(master int, cut bool) {
	var leaderships []latchLeadership
	l.Until("there is a successor", func() bool {
		_, now := l.candidates()
		leaderships = l.leaderships()
		return now >= 0 && now != master && leaderships[len(leaderships)-1].Candidate == now
	})
	if gap, err := judgeLeaderships(leaderships); err == nil && cut {
		l.margins = append(l.margins, gap)
	}
}

// judgeLeaderships returns the time between the last two leaderships, or an error if any two certainly overlap. They
// are in the order of their beginnings.
func judgeLeaderships(leaderships []latchLeadership) (gap time.Duration, err error) {
	for i, next := range leaderships {
		for _, old := range leaderships[:i] {
			if gap = next.First - old.Last; gap < 0 {
				return 0, fmt.Errorf("the candidates %d and %d were both masters for %v", old.Candidate, next.Candidate, max(min(old.Last, next.Last)-next.First, 0))
			}
		}
	}
	return gap, nil
}

// Goal: the judge finds two masters. Method: leaderships in turn, overlapping, and within another one.
func TestCurator_Judge(t *testing.T) {
	for want, leaderships := range map[string][]latchLeadership{
		"7ns <nil>": {{0, 10, 20}, {1, 21, 30}, {0, 37, 40}},
		"0s the candidates 0 and 1 were both masters for 5ns": {{0, 10, 20}, {1, 15, 30}},
		"0s the candidates 1 and 2 were both masters for 1ns": {{0, 1, 2}, {1, 10, 20}, {2, 15, 16}, {0, 30, 40}},
	} {
		if got := fmt.Sprint(judgeLeaderships(leaderships)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
