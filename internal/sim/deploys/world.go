package deploys

import (
	"fmt"
	"math/rand/v2"

	"veche/internal/rules/election"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/raft"
)

// Time is virtual time, or the reading of a candidate's clock.
type Time = election.Time

const (
	millisecond = election.Millisecond
	second      = 1000 * millisecond
	// episodes is how many deploys or outages a run has.
	episodes = 5
)

// Result counts what has occurred in a run: "term" for each job that started, among others.
type Result map[string]int

// site is the time, the chance and the network of a run.
type site struct {
	rand   *rand.Rand
	now    Time
	events events
	trace  func(format string, args ...any) // may be nil

	members   map[raft.NodeID]*member
	envelopes [][]raft.Message // that are not in use

	result Result
	err    error
}

// world is one deployment.
type world struct {
	site
	setup
	weather
	ledger

	all     []*candidate // that have ever run
	running []*candidate
	wanted  []*candidate // those that the orchestrator has not told to end

	record record // of the witness
	pods   []*roster.Pod
}

// setup is how the application is deployed.
type setup struct {
	ttl        Time
	heartbeat  raft.Duration
	size       int  // how many candidates there are to be
	addresses  int  // how many there are to choose from; with few, they are reused
	refuses    bool // an address without a candidate refuses connections, instead of being silent
	wrongDates bool
	machines   int // how many there are to run on
	zones      int // that they are in; 0 if the candidates name none
	witnessSetup
}

// Run simulates one seed, and returns the first broken promise. trace, if not nil, is told what happens.
func Run(seed uint64, trace func(format string, args ...any)) (Result, error) {
	w := &world{
		site: site{
			rand: rand.New(rand.NewPCG(seed, 0)), trace: trace, members: map[raft.NodeID]*member{}, result: Result{},
		},
		weather: weather{newcomers: anywhere},
		ledger:  ledger{views: map[uint64]diskless.View{}, seated: map[raft.NodeID]bool{}},
	}
	w.setup = w.newSetup()
	w.runRival()
	w.logf("%+v", w.setup)
	w.firstStart()
	for k := 0; k < episodes && w.err == nil; k++ {
		w.episode()
	}
	w.finale()
	w.result["second"] = int(w.now / second)
	return w.result, w.err
}

func (w *world) newSetup() setup {
	s := setup{
		size: oneOf(w, 1, 2, 2, 3, 3, 4), ttl: oneOf(w, 2*second, 2*second, 10*second),
		heartbeat: oneOf[raft.Duration](w, 1, 3, 3, 3) * raft.DefaultHeartbeat,
		addresses: oneOf(w, 8, 1000), refuses: w.oneIn(2), machines: oneOf(w, 1, 2, 6), zones: oneOf(w, 0, 0, 3),
		witnessSetup: w.newWitnessSetup(),
	}
	s.wrongDates = s.hazard != erasures && w.oneIn(3) // after an erasure, only the date orders the clusters
	return s
}

// wait lets time pass.
func (w *world) wait(d Time) {
	if w.err != nil {
		w.trace = nil // the orchestrator goes on, but nothing happens any more
	}
	end := w.now + d
	for w.err == nil && len(w.events.heap) > 0 && w.events.heap[0].at <= end {
		e := w.events.pop()
		switch w.now = e.at; {
		case e.in == nil:
			e.do()
		case e.in.ended != 0:
		case w.now < e.in.pausedUntil:
			w.events.push(e.in.pausedUntil, e.in, e.do)
		default:
			e.do()
		}
	}
	w.now = end
}

// await lets time pass until something holds, and reports false if that takes longer than limit.
func (w *world) await(limit Time, holds func() bool) bool {
	began := w.now
	for w.err == nil && !holds() {
		if w.now-began > limit {
			return false
		}
		w.wait(min(5*millisecond+(w.now-began)/8, 300*millisecond))
	}
	return true
}

func (w *world) after(d Time, do func()) { w.events.push(w.now+d, nil, do) }

func (w *world) count(what string) { w.result[what]++ }

func (w *world) logf(format string, args ...any) {
	if w.trace != nil {
		w.trace("%7d "+format, append([]any{w.now / millisecond}, args...)...)
	}
}

func (w *world) failf(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("at %d ms: %s", w.now/millisecond, fmt.Sprintf(format, args...))
	}
}

// failed ends the run if there is an error, and reports whether there is.
func (w *world) failed(err error) bool {
	if err != nil {
		w.failf("%v", err)
	}
	return err != nil
}

func (w *world) upTo(d Time) Time { return Time(w.rand.Int64N(int64(d) + 1)) }

func (w *world) oneIn(n int) bool { return w.rand.IntN(n) == 0 }

func oneOf[T any](w *world, choices ...T) T { return choices[w.rand.IntN(len(choices))] }

func fromMillis(t diskless.Time) Time { return Time(t) * millisecond }
