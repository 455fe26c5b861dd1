package terms

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"strconv"

	"veche/internal/rules/election"
)

// Time is virtual time, or the reading of a process's clock.
type Time = election.Time

const (
	machines    = 3
	millisecond = election.Millisecond
	// faultTTLs and calmTTLs are the lengths of a run's two phases, in TTLs. Between them a cluster has
	// up to mendTTLs to get over its last disaster.
	faultTTLs, mendTTLs, calmTTLs = 60, 100, 10
	// slowest is the rate of the slowest clock, per thousand of the fastest.
	slowest = 901
)

// Result counts what has occurred in a run: "term" for each job that started, and the reason of
// each release, among others.
type Result map[string]int

// service is a model or a cluster.
type service interface {
	attach(*steward) // it starts
	detach(*steward) // it has ended
	send(*steward, election.Request)
	read(s *steward, name string) // has it see the present state of a queue
	fault()

	queue(name string) []election.Candidate
	excused(*job) bool // a condition of the guarantees does not hold for it
}

// world is one run.
type world struct {
	rand          *rand.Rand
	cfg           election.Config
	now           Time
	events        events
	seq           int
	calm          bool  // there are no faults for now
	over          bool  // there are none any more
	replaced      int64 // the last revision of the clusters that others have replaced
	replacedUntil Time  // until when their terms could be valid
	setBack       bool  // the cluster has gone back, so tokens rise only for each application

	service  service
	names    []string // of the elections
	profiles []profile
	apps     []*app // one for each profile
	started  map[string]int64
	result   Result
	err      error
}

// Run simulates one seed with the model, and returns the first broken invariant.
func Run(seed uint64) (Result, error) { return run(seed, false, false) }

func newWorld(seed uint64) *world {
	return &world{rand: rand.New(rand.NewPCG(seed, 0)), names: []string{"a", "b"}, started: map[string]int64{}, result: Result{}}
}

// run is Run with a cluster or with the model, and with or without ranks.
func run(seed uint64, onRaft, ranked bool) (Result, error) {
	w := newWorld(seed)
	ttls := []Time{500, 2000, 10_000}
	if onRaft {
		ttls = []Time{500, 1000, 2000} // a longer one would only add heartbeats
	}
	ttl := ttls[w.rand.IntN(len(ttls))] * millisecond
	if w.cfg = (election.Config{TTL: ttl, Grace: ttl / 10}); onRaft {
		w.service = w.newCluster()
	} else {
		w.service = w.newModel()
	}
	var p profile
	if ranked {
		p = w.drawRanks(onRaft)
	}
	for m := range machines {
		p.value = "m" + strconv.Itoa(m)
		if ranked && !p.onBoard {
			p.yieldGrace, p.slowYield = []Time{0, ttl, election.Never}[w.rand.IntN(3)], w.upTo(200)
		}
		w.addMachine(p)
	}
	w.fault()
	w.runUntil(faultTTLs * ttl)
	w.recoverAll()
	w.lastFault()
	w.runUntil(w.now + calmTTLs*ttl)
	for limit := w.now + 2*ttl; ranked && w.now < limit && w.progress() != nil; { // a term may just be moving
		w.runUntil(w.now + ttl/10)
	}
	w.failed(w.progress())
	return w.result, w.err
}

func (w *world) runUntil(end Time) {
	for w.err == nil && len(w.events) > 0 && w.events[0].at <= end {
		e := heap.Pop(&w.events).(event)
		w.now = e.at
		e.do()
	}
	w.now = end
}

func (w *world) at(at Time, do func()) {
	w.seq++
	heap.Push(&w.events, event{max(at, w.now), w.seq, do})
}

func (w *world) failf(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("at %d ms: %s", w.now/election.Millisecond, fmt.Sprintf(format, args...))
	}
}

// failed ends the run if there is an error, and reports whether there is.
func (w *world) failed(err error) bool {
	if err != nil {
		w.failf("%v", err)
	}
	return err != nil
}

// upTo returns a random time below a number of hundredths of the TTL.
func (w *world) upTo(percent Time) Time { return Time(w.rand.Int64N(int64(w.cfg.TTL * percent / 100))) }

// chance reports true once in n times, until the faults stop.
func (w *world) chance(n int) bool { return !w.calm && w.rand.IntN(n) == 0 }

// delay returns how long a message takes: usually next to nothing.
func (w *world) delay() Time {
	if w.chance(25) {
		return w.upTo(40)
	}
	return w.upTo(1) / 10
}

// clock runs at a rate of its own, from a start of its own.
type clock struct{ start, rate Time }

func (w *world) newClock() clock {
	return clock{start: 1 + w.upTo(1000), rate: []Time{slowest, 950, 1000}[w.rand.IntN(3)]}
}

func (c clock) read(now Time) Time { return c.start + now*c.rate/1000 }

// when returns the first moment at which the clock shows a reading.
func (c clock) when(reading Time) Time { return ((reading-c.start)*1000 + c.rate - 1) / c.rate }

// process is what applications and stewards have in common.
type process struct {
	w     *world
	clock clock
	dead  bool
	until Time // the end of a pause
	alarm Time // the reading at which it is woken next
}

func (p *process) now() Time { return p.clock.read(p.w.now) }

// run calls do at a time, or after the pause that the process is in then.
func (p *process) run(at Time, do func()) {
	p.w.at(at, func() {
		switch {
		case p.dead:
		case p.w.now < p.until:
			p.run(p.until, do)
		default:
			do()
		}
	})
}

// wake calls do at a reading of the clock, unless an earlier call is planned.
func (p *process) wake(reading Time, do func()) { p.wakeBy(&p.alarm, reading, do) }

// wakeBy is wake with another alarm.
func (p *process) wakeBy(alarm *Time, reading Time, do func()) {
	if reading != election.Never && (reading < *alarm || *alarm <= p.now()) {
		*alarm = reading
		p.run(p.clock.when(reading), do)
	}
}

// pipe delivers to a process late, but in order.
type pipe struct {
	to    *process
	queue []func()
	last  Time
}

func (p *pipe) send(after Time, do func()) {
	p.queue, p.last = append(p.queue, do), max(p.last, p.to.w.now+after)
	p.to.run(p.last, func() {
		next := p.queue[0]
		p.queue = p.queue[1:]
		next()
	})
}

type event struct {
	at  Time
	seq int
	do  func()
}

// events is a heap, by time and then by order of planning.
type events []event

func (e events) Len() int      { return len(e) }
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || (e[i].at == e[j].at && e[i].seq < e[j].seq)
}
func (e *events) Push(x any) { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}
