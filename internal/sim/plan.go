package sim

import (
	"slices"

	"veche/raft"
)

// Fault is one line of a seed's plan: what happens, and when. Its target, strength and
// duration are drawn from its own stream when it strikes, so that leaving one out changes
// no other.
type Fault struct {
	Number int // its position in the plan, from 1, which selects the stream
	At     raft.Time
	Class  Class
}

// Storm is a time in which faults strike; at its end, the faults of links and disks end as
// well.
type Storm struct{ From, To raft.Time }

// Plan is the plan of a seed's faults, known before it begins.
type Plan struct {
	Storms []Storm
	Faults []Fault // in order of Number
}

// The numbers of the faults that are in every plan, behind all others.
const (
	severalNumber = 1 << 12
	leasesNumber  = severalNumber + 1
	deathNumber   = severalNumber + 2
	datesNumber   = severalNumber + 3
	rolloutNumber = severalNumber + 4
	timingNumber  = severalNumber + 5
	valuesNumber  = severalNumber + 6
)

// storm is the state of the faults, and their strength.
type storm struct {
	plan   Plan
	struck []int // the numbers of the faults that strike
	over   bool
	counts [allClasses]uint64

	drop, dup, delay, replay, reorder uint32
	delayMax                          raft.Duration
	downMax                           raft.Duration // the longest time that a node is down
	last                              raft.Duration // the longest time of a cut
	epoch                             uint64        // of cuts: the end of an older one has no effect
}

// Streams of a seed's random numbers, one for each concern, so that drawing from one does
// not change another. Those of nodes, links, clients and faults are numbered from these on.
const (
	streamWorld    = 1
	streamPlan     = 2
	streamNodes    = 1 << 16
	streamLinks    = 2 << 16
	streamClients  = 3 << 16
	streamFaults   = 4 << 16
	streamHolders  = 5 << 16
	streamWatchers = 6 << 16
	streamLanes    = 7 << 16
	streamMemory   = 8 << 16
)

// prepare draws the plan of the seed, and schedules what the Options do not leave out.
func (w *World) prepare() {
	r, s := NewRand(w.opt.Seed, streamPlan), &w.storm
	s.drop = uint32(r.LogBetween(4, 600))
	s.dup = uint32(r.LogBetween(4, 600))
	s.replay = uint32(r.LogBetween(64, 4096))
	s.delay = uint32(r.LogBetween(4, 400))
	s.reorder = uint32(r.LogBetween(16, 2048))
	s.delayMax = raft.Duration(r.LogBetween(int64(5*raft.Millisecond), int64(2*raft.Second)))
	s.downMax = raft.Duration(r.LogBetween(int64(200*raft.Millisecond), int64(6*raft.Second)))
	s.last = raft.Duration(r.LogBetween(int64(200*raft.Millisecond), int64(6*raft.Second)))
	if s.plan = drawPlan(&r, raft.Time(w.opt.Run)); w.opt.Plan != nil {
		s.plan = *w.opt.Plan
	}
	for _, storm := range s.plan.Storms {
		w.at(storm.From, event{kind: evStorm, n: 1})
		w.at(storm.To, event{kind: evStorm})
	}
	for k := range s.plan.Faults {
		f := &s.plan.Faults[k]
		if w.opt.Only != nil && !slices.Contains(w.opt.Only, f.Number) || slices.Contains(w.opt.Without, f.Class) || f.At > raft.Time(w.opt.Run) {
			continue
		}
		s.struck = append(s.struck, f.Number)
		if f.At == 0 { // a property of the whole seed
			w.strike(f)
			continue
		}
		w.at(f.At, event{kind: evFault, n: uint64(k)})
	}
}

// drawPlan draws the storms that begin before end, and their faults. A longer plan of the
// same seed has all faults of a shorter one.
func drawPlan(r *Rand, end raft.Time) (p Plan) {
	var bag, rain []Class
	add := func(at raft.Time, c Class) {
		p.Faults = append(p.Faults, Fault{Number: len(p.Faults) + 1, At: at, Class: c})
	}
	for c := Class(0); c < FaultSeveral; c++ {
		switch {
		case !r.Chance(1, 2):
		case c.ByChance():
			rain = append(rain, c)
		case c.Lasting():
			add(0, c)
		case c.AtFounding():
			for range 1 + r.Intn(4) {
				add(raft.Time(r.LogBetween(int64(raft.Millisecond), int64(foundingMax))), c)
			}
		default:
			for range c.weight() {
				bag = append(bag, c)
			}
		}
	}
	every := r.LogBetween(int64(250*raft.Millisecond), int64(3*raft.Second))
	at := raft.Time(r.Between(int64(raft.Second/2), int64(2*raft.Second)))
	if r.Chance(1, 4) {
		at = 1 // the cluster is founded in a storm
	}
	for at < end {
		storm := Storm{at, at + raft.Time(r.Between(int64(4*raft.Second), int64(14*raft.Second)))}
		p.Storms = append(p.Storms, storm)
		for _, c := range rain {
			add(at, c)
		}
		for t := at + raft.Time(r.Between(0, every)); len(bag) > 0 && t < storm.To; t += raft.Time(r.Between(every/2, every*3/2)) {
			add(t, bag[r.Intn(len(bag))])
		}
		at = storm.To + raft.Time(r.Between(int64(raft.Second), int64(4*raft.Second)))
	}
	// Whether they strike is drawn from their own streams, so that they changed few older seeds.
	p.Faults = append(p.Faults, Fault{Number: severalNumber, Class: FaultSeveral}, Fault{Number: leasesNumber, Class: FaultLeases},
		Fault{Number: deathNumber, Class: FaultFalseDeath}, Fault{Number: datesNumber, Class: FaultDates}, Fault{Number: rolloutNumber, Class: FaultRollout},
		Fault{Number: timingNumber, Class: FaultTiming}, Fault{Number: valuesNumber, Class: FaultValues})
	return p
}

// Plan returns all that was planned for the seed, including what Options.Only leaves out.
func (w *World) Plan() Plan { return w.storm.plan }

// Struck returns the numbers of the faults that strike.
func (w *World) Struck() []int { return w.storm.struck }
