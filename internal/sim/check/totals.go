package check

import (
	"fmt"
	"strings"
	"time"

	"veche/internal/sim"
	"veche/raft"
)

// Totals sum up what some seeds did.
type Totals struct {
	Seeds     int
	Simulated raft.Duration
	Events    uint64
	Messages  uint64
	Faults    [sim.Classes]uint64
	Ends      [sim.Points]uint64 // of servers, at each named point
	Seen      [sim.Sights]uint64 // rare things
	Elections uint64             // terms that had a leader
	Committed uint64             // entries
	Done      uint64             // operations that were executed
	Refused   uint64
	Unknown   uint64
	Changed   uint64 // completed changes of the membership
	Leased    uint64 // reads by lease
	Expired   uint64 // reads whose lease had ended when their client looked
	Checked   int    // operations checked for linearizability
	Keys      int    // histories checked for linearizability
	Repeated  int    // seeds that were run twice with the same hash
	Took      time.Duration
	Processor time.Duration // of all workers; Took times workers if the system does not report it
}

// SeedsPerSecond returns the number of seeds per second of real time.
func (t *Totals) SeedsPerSecond() float64 { return float64(t.Seeds) / max(t.Took.Seconds(), 1e-9) }

// EventsPerProcessorSecond returns the number of events per second of processor time,
// including the checks after each seed.
func (t *Totals) EventsPerProcessorSecond() float64 {
	return float64(t.Events) / max(t.Processor.Seconds(), 1e-9)
}

// HoursPerProcessorMinute returns how many hours are simulated per minute of processor
// time.
func (t *Totals) HoursPerProcessorMinute() float64 {
	return float64(t.Simulated) / float64(3600*raft.Second) / max(t.Processor.Minutes(), 1e-9)
}

// OperationsPerSecond returns how many operations of clients ended per simulated second.
func (t *Totals) OperationsPerSecond() float64 {
	return float64(t.Done+t.Refused+t.Unknown) / max(float64(t.Simulated)/float64(raft.Second), 1e-9)
}

// FaultsPerMinute returns how many faults struck per simulated minute, without those that
// affect messages at random.
func (t *Totals) FaultsPerMinute() float64 {
	return float64(t.Struck()) / max(float64(t.Simulated)/float64(60*raft.Second), 1e-9)
}

// Struck returns the number of faults of servers and links, without those that affect
// messages at random.
func (t *Totals) Struck() uint64 {
	n := uint64(0)
	for c, k := range t.Faults {
		if !sim.Class(c).ByChance() {
			n += k
		}
	}
	return n
}

// String returns the last line of a run.
func (t *Totals) String() string {
	return fmt.Sprintf("%d seeds, %.1f simulated hours, %d events, %d messages, %d faults (%.1f a minute), %d terms with a leader, %d entries committed; "+
		"operations: %d done, %d refused, %d unknown (%.1f a second), %d reads upon leases; %d changes of the membership; linearizability: %d operations on %d keys; %d seeds run twice; "+
		"%.1f seeds/s, %.1f simulated hours and %.1f million events for each minute and second of a processor\nfaults: %s",
		t.Seeds, float64(t.Simulated)/float64(3600*raft.Second), t.Events, t.Messages, t.Struck(), t.FaultsPerMinute(), t.Elections, t.Committed,
		t.Done, t.Refused, t.Unknown, t.OperationsPerSecond(), t.Leased, t.Changed, t.Checked, t.Keys, t.Repeated,
		t.SeedsPerSecond(), t.HoursPerProcessorMinute(), t.EventsPerProcessorSecond()/1e6, t.faults())
}

// Missed returns the points at which no server ended.
func (t *Totals) Missed() []string {
	var names []string
	for p, n := range t.Ends {
		if n == 0 {
			names = append(names, sim.PointName(p))
		}
	}
	return names
}

// The least that a full run must do.
const (
	floorOperations = 20.0 // ended per simulated second
	floorFaults     = 25.0 // struck per simulated minute
)

// Wants returns what a full run of some thousand seeds should have done and has not, a
// sentence for each.
func (t *Totals) Wants() []string {
	var wants []string
	for _, f := range []struct {
		what       string
		has, floor float64
	}{
		{"operations in a simulated second", t.OperationsPerSecond(), floorOperations},
		{"faults in a simulated minute", t.FaultsPerMinute(), floorFaults},
	} {
		if f.has < f.floor {
			wants = append(wants, fmt.Sprintf("%.1f %s, and %.0f are wanted", f.has, f.what, f.floor))
		}
	}
	for c, n := range t.Faults {
		if n == 0 {
			wants = append(wants, fmt.Sprintf("no fault of the class %q", sim.Class(c)))
		}
	}
	for _, name := range t.Missed() {
		wants = append(wants, fmt.Sprintf("no server ended at %q", name))
	}
	for s, n := range t.Seen {
		if n == 0 {
			wants = append(wants, fmt.Sprintf("never seen: %s", sim.SightName(s)))
		}
	}
	if t.Leased == 0 || t.Changed == 0 {
		wants = append(wants, "no read upon a lease, or no change of the membership")
	}
	return wants
}

func (t *Totals) faults() string {
	parts := make([]string, 0, sim.Classes)
	for c, n := range t.Faults {
		parts = append(parts, fmt.Sprintf("%s %d", sim.Class(c), n))
	}
	return strings.Join(parts, ", ")
}

func (t *Totals) add(o *Totals) {
	t.Seeds += o.Seeds
	t.Simulated += o.Simulated
	t.Events += o.Events
	t.Messages += o.Messages
	for c := range t.Faults {
		t.Faults[c] += o.Faults[c]
	}
	for p := range t.Ends {
		t.Ends[p] += o.Ends[p]
	}
	for s := range t.Seen {
		t.Seen[s] += o.Seen[s]
	}
	t.Elections += o.Elections
	t.Committed += o.Committed
	t.Done += o.Done
	t.Refused += o.Refused
	t.Unknown += o.Unknown
	t.Changed += o.Changed
	t.Leased += o.Leased
	t.Expired += o.Expired
	t.Checked += o.Checked
	t.Keys += o.Keys
	t.Repeated += o.Repeated
}
