package host

import (
	"runtime"
	"sync/atomic"
	"time"

	"veche/raft"
)

// clocks are the two clocks of a Host. Both return nanoseconds since the start, plus one,
// since 0 means "never" in the core.
//
//	patient  how long this server has waited, or kept a promise: never too fast.
//	         The slower of the kernel's steered and unsteered clock, step by step
//	eager    how long this server may still believe that it leads: never too slow.
//	         The faster of the unsteered clock and the one that runs in suspend
//
// A step begins at a mark. The kernel's clocks are read one after the other, and a delay between
// them at a mark is lost to the patient clock and added to the eager one. So marks are rare, and
// are set only where that delay was short; a reading between two marks leaves no error behind.
//
// Reading takes no lock, since a goroutine of the program may be preempted at any point of it.
//
// The kernel's clocks are read only if a promise or a lease may depend on them, since that
// takes system calls. Otherwise both clocks are Go's.
type clocks struct {
	start  time.Time
	read   func() time.Duration // Config.Clock; may be nil
	kernel func() kernelClocks  // nil if both clocks are Go's or read

	mark    atomic.Pointer[mark] // the latest
	patient atomic.Int64         // the largest reading
	recent  atomic.Pointer[recentReading]
}

// recentReading is a reading of the eager clock, and Go's clocks just before it.
type recentReading struct {
	at    time.Time
	eager raft.Time
}

// kernelClocks holds readings of the kernel's clocks, in nanoseconds. steered is read first.
type kernelClocks struct{ steered, raw, boot int64 }

// mark is what all clocks showed at one moment.
type mark struct {
	kernel         kernelClocks
	patient, eager int64
}

func newClocks(exact bool, read func() time.Duration) *clocks {
	c := &clocks{start: time.Now(), read: read}
	if exact && read == nil {
		c.useKernel(kernelReader())
	}
	return c
}

// useKernel starts both clocks on those that kernel reads, unless it is nil.
func (c *clocks) useKernel(kernel func() kernelClocks) {
	if c.kernel = kernel; kernel != nil {
		c.mark.Store(&mark{kernel: kernel()})
	}
}

// now reads both clocks, and sets a mark if one is due.
func (c *clocks) now() (patient, eager raft.Time) {
	if c.kernel == nil {
		t := c.eager()
		return t, t
	}
	last := c.mark.Load()
	m := last.advance(c.kernel())
	if step := m.kernel.steered - last.kernel.steered; step >= int64(clockStepMin) {
		if delay := c.kernel().steered - m.kernel.steered; delay <= step/clockStepDelays {
			c.mark.CompareAndSwap(last, new(m))
		}
	}
	// If another goroutine has just set a mark, the patient clock may show a little less from there.
	for {
		most := c.patient.Load()
		if m.patient <= most || c.patient.CompareAndSwap(most, m.patient) {
			return raft.Time(max(m.patient, most)) + 1, raft.Time(m.eager) + 1
		}
	}
}

// eager reads the eager clock. It writes no shared memory, so readers do not slow each other.
func (c *clocks) eager() raft.Time {
	switch {
	case c.kernel != nil:
		last := c.mark.Load() // before the kernel's clocks, which must not be older
		return raft.Time(last.advance(c.kernel()).eager) + 1
	case c.read != nil:
		return raft.Time(c.read()) + 1
	}
	return raft.Time(time.Since(c.start)) + 1
}

// eagerOrLater is eager for a caller that compares it with a deadline, perhaps in a tight loop. If
// the deadline has certainly not passed, it may return a slightly later time before the deadline.
// That saves Linux's system calls; other systems need none.
func (c *clocks) eagerOrLater(deadline raft.Time) raft.Time {
	if c.kernel == nil || runtime.GOOS != "linux" {
		return c.eager()
	}
	r := c.recent.Load()
	at := time.Now()
	if r != nil {
		if t, ok := r.bound(at.Sub(r.at), at.Round(0).Sub(r.at)); ok {
			if t < deadline {
				return t
			}
			return c.eager()
		}
	}
	r = &recentReading{at, c.eager()}
	c.recent.Store(r)
	return r.eager
}

// bound returns what the eager clock shows at most, after so much time on Go's monotonic clock and
// on the wall clock, or false if r is too old. The wall clock shows a suspend; if it is set, that
// only costs a reading. Steering slows both by a tenth at most.
func (r *recentReading) bound(monotonic, wall time.Duration) (raft.Time, bool) {
	passed := max(monotonic, wall)
	return r.eager + raft.Time(passed+passed/8), wall >= 0 && passed < clockReuse
}

// advance returns the mark at a later reading. None of the kernel's clocks goes back; if
// one does nevertheless, that step counts as 0.
func (m *mark) advance(k kernelClocks) mark {
	steered, raw, boot := k.steered-m.kernel.steered, k.raw-m.kernel.raw, k.boot-m.kernel.boot
	return mark{
		kernel:  k,
		patient: m.patient + max(0, min(steered, raw)),
		eager:   m.eager + max(0, raw, boot),
	}
}

// PatientClock returns a clock that never runs too fast, not even while the system's clock is
// being slewed. It shows the time since the call, and is safe for concurrent use. It suits a
// state machine's leader that must wait out what it has promised to clients.
func PatientClock() func() time.Duration {
	c := newClocks(true, nil)
	return func() time.Duration {
		patient, _ := c.now()
		return time.Duration(patient)
	}
}

// EagerClock returns a clock that is never slow, and goes on while the machine is suspended. It is exact to some microseconds.
func EagerClock() func() time.Duration {
	c := newClocks(true, nil)
	return func() time.Duration { return time.Duration(c.eagerOrLater(raft.Never)) }
}
