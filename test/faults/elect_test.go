//go:build faults && linux

package faults

import (
	"bytes"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"veche/internal/dev/journal"
	"veche/internal/dev/testenv"
)

var electFaults = flag.Int("elect-faults", 0, "how many faults TestElect_NeverTwoMasters draws; 0 plays each kind once")

// The faults that depend on the kind of job. "job" is an application, or a command.
var (
	applicationFaults = []string{"kill job", "stop job", "kill steward", "stop steward", "stop all", "kill all"}
	commandFaults     = []string{"kill job", "stop job", "kill steward", "stop steward", "stop all", "kill all", "kill front", "stop front"}
)

// Goal: whatever fails, no two jobs are valid at once, tokens increase, and a successor runs.
// Method: six worlds, which between them have both modes, both kinds of job, TLS, priorities and spreading,
// suffer one fault after the other. Every job writes down when it is valid, and a judge compares.
func TestElect_NeverTwoMasters(t *testing.T) {
	testenv.Parallel(t)
	seed, veche := mayRun(t), testenv.Veche(t)
	var worlds sync.WaitGroup
	for i, c := range []struct {
		name string
		setting
	}{
		{"endpoints_command", setting{ttl: 500 * time.Millisecond}},
		{"peers_command_tls", setting{peers: true, tls: true, ttl: time.Second}},
		{"endpoints_stdio_tls", setting{stdio: true, tls: true, ttl: time.Second}},
		{"peers_stdio", setting{peers: true, stdio: true, ttl: 500 * time.Millisecond}},
		{"peers_command_priorities", setting{peers: true, ttl: time.Second, priorities: true}},
		{"endpoints_stdio_spread", setting{stdio: true, ttl: time.Second, spread: true}},
	} {
		worlds.Go(func() {
			t.Run(c.name, func(t *testing.T) {
				w, faults := newWorld(t, c.setting, veche), c.draw(rand.New(rand.NewPCG(seed, uint64(i))), (*electFaults+i)/6)
				for _, fault := range faults {
					for !w.suffer(fault) {
						t.Logf("%s: that term or leadership had just ended; this fault does not count", fault)
					}
				}
				w.master(0)
				if c.priorities || c.spread {
					w.judgeRanks()
				}
				t.Logf("%d faults, %d terms, no overlap", len(faults), len(w.terms.History()))
			})
		})
	}
	worlds.Wait()
}

// judgeRanks makes a master give way, and judges the side elections. The faults before need not have done so,
// since each of them can end a term within its grace.
func (w *world) judgeRanks() {
	gaveWay := func() bool {
		return slices.ContainsFunc(w.candidates, func(s *site) bool { return strings.Contains(s.log(), "it gave way") })
	}
	if w.priorities {
		w.await("a master gives way, or is the preferred one", func() bool { return gaveWay() || w.latest.candidate == len(w.candidates)-1 })
	}
	if !gaveWay() {
		w.suffer("kill all") // it returns with a higher priority, or with fewer terms
	}
	w.await("a master has given way", gaveWay)
	if !w.spread {
		return
	}
	for _, name := range sideElections {
		samples, err := os.ReadFile(filepath.Join(w.dir, name))
		w.must(err)
		j := newJudge()
		for line := range strings.Lines(string(samples[:bytes.LastIndexByte(samples, '\n')+1])) {
			w.must(j.add(line))
		}
		w.must(j.verdict())
		w.t.Logf("%s: %d terms, no overlap", name, len(j.terms.History()))
	}
}

// draw returns n faults, in rounds that have every kind. Without a number the two modes share the
// faults of processes.
func (s setting) draw(random *rand.Rand, n int) (faults []string) {
	processes, network := commandFaults, []string{"cut master", "cut leader", "kill leader"}
	if s.stdio {
		processes = applicationFaults
	}
	if *electFaults == 0 {
		for i, fault := range processes {
			if (i/2+i)%2 == 0 == s.peers {
				faults = append(faults, fault)
			}
		}
		return append(faults, network...)
	}
	for round := slices.Concat(processes, network); len(faults) < n; faults = append(faults, round...) {
		random.Shuffle(len(round), func(i, j int) { round[i], round[j] = round[j], round[i] })
	}
	return faults[:n]
}

// suffer plays a fault against the present master or Raft's leader, awaits its consequence, and repairs it.
// It reports whether the fault began before the next term did, and before that leader transferred leadership.
func (w *world) suffer(fault string) (hit bool) {
	moves := w.movesLeadership()
	leader := w.raftLeader()
	old, begun := w.inflict(fault, leader)
	missed := strings.HasSuffix(fault, "leader") && w.movesLeadership() != moves
	switch {
	case strings.HasSuffix(fault, "leader"):
		w.raftLeader(leader)
		w.pass(w.ttl)
	case fault == "stop front" || fault == "stop job" && !w.stdio: // the steward lives, so the term continues
		w.pass(w.ttl)
	default:
		w.master(old.token)
	}
	next := w.latest.token
	terms := w.terms.History()
	at := slices.IndexFunc(terms, func(t journal.Term) bool { return t.Token == int64(next) })
	after := terms[at].First.Sub(instant(begun))
	if next == old.token {
		w.t.Logf("%s: the term %d continues", fault, old.token)
	} else {
		w.t.Logf("%s: the term %d follows %d after %v", fault, next, old.token, after.Round(time.Millisecond))
	}
	w.repair()
	w.pass(w.ttl / 5) // for a job that wakes up, and takes itself for the master
	return !missed && (next == old.token || after > 0)
}

// movesLeadership returns how often the voter of a master has given Raft's leadership away.
func (w *world) movesLeadership() (n int) {
	for _, s := range w.voters {
		n += strings.Count(s.log(), "moved Raft's leadership")
	}
	return n
}

// inflict begins a fault, and returns the master and the time. If a busy machine has just ended that
// master's processes, the fault hits the next one.
func (w *world) inflict(fault string, leader *site) (old sample, begun int64) {
	verb, target, _ := strings.Cut(fault, " ")
	for {
		old = w.master(0)
		victim, others := w.candidates[old.candidate], w.sites
		if target == "leader" {
			victim, others = leader, w.voters // stewards still reach a server that is cut off
		}
		if verb == "cut" {
			w.cut(victim, others)
			return old, monotonic()
		}
		pids := w.targets(target, victim, old.pid)
		if begun = monotonic(); len(pids) > 1 {
			victim.signalEach(syscall.SIGSTOP, pids...) // so that none sees the end of another
		}
		if victim.signalEach(map[string]syscall.Signal{"kill": syscall.SIGKILL, "stop": syscall.SIGSTOP}[verb], pids...) > 0 {
			victim.down = true
			return old, begun
		}
	}
}

// targets returns the processes of a site that have a role, given the one that writes samples.
func (w *world) targets(role string, s *site, sampler int) []int {
	switch {
	case role == "all" || role == "leader":
		return s.processes()
	case w.stdio && role == "job":
		return []int{sampler}
	case w.stdio:
		return childrenOf(sampler)
	}
	pid := sampler
	for range 1 + slices.Index([]string{"job", "steward", "front"}, role) {
		pid = statField(pid, statParent)
	}
	return []int{pid}
}
