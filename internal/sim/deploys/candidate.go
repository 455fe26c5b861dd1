package deploys

import (
	"fmt"
	"slices"

	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
	"veche/internal/rules/founding/successor"
	"veche/internal/rules/founding/witness"
)

// The times of package ephemeral.
const (
	tendEvery, changePause       = 200 * millisecond, 20 * millisecond
	farewellMax                  = 200 * millisecond
	askMax, callEvery            = 1500 * millisecond, second
	queryPauseMin, queryPauseMax = 10 * millisecond, 300 * millisecond
)

// epoch is the date at which a run begins.
const epoch successor.Date = 1_800_000_000_000_000

// candidate is a process of veche elect --witness. Its methods follow those of ephemeral.Node.
type candidate struct {
	process
	machine
	rules   *witness.Node
	worker  *witnessWorker
	steward *steward

	disk    *disk   // nil unless it has a Seat
	member  *member // nil unless that runs
	tending bool    // tend is planned

	stamp   diskless.Stamp
	query   *query // nil between two
	pause   Time   // after the next query that finds no leader
	waiting []*question

	queries int // since pacedAt
	pacedAt Time
}

// machine is the surroundings of a candidate.
type machine struct {
	addr   string
	place  diskless.Place
	skew   successor.Date
	side   side
	broken Time // until when its member cannot start

	pod    *roster.Pod
	access access
	unfit  Time // until when the health check of its job fails
}

// start starts a candidate in a new pod at an address.
func (w *world) start(addr string) *candidate {
	return w.startIn(w.newPod(), addr)
}

// startIn is start for a pod that exists.
func (w *world) startIn(pod *roster.Pod, addr string) *candidate {
	c := &candidate{
		process: process{w: w, zero: 1 + w.upTo(100*second), rate: oneOf[Time](w, 951, 1000, 1050), started: w.now},
		pause:   queryPauseMin,
	}
	c.machine = machine{addr: addr, side: oneOf(w, w.newcomers...)}
	if w.wrongDates && w.oneIn(2) {
		c.skew = successor.Date(w.upTo(7200*second)-3600*second) / 1000
	}
	c.pod, c.place, pod.Addr = pod, w.placeOf(pod), addr
	settings := diskless.Settings{Zone: c.place.Zone, Name: fmt.Sprint("c", len(w.all))}
	c.worker = startWitnessWorker(c, settings)
	w.all, w.running, w.wanted = append(w.all, c), append(w.running, c), append(w.wanted, c)
	w.logf("%s starts, %+v", c, c.machine)
	c.steward = newSteward(c)
	c.runQuery()
	c.tick()
	return c
}

// at returns the candidate that runs at an address, or nil.
func (w *world) at(addr string) *candidate {
	for _, c := range w.running {
		if c.addr == addr {
			return c
		}
	}
	return nil
}

func (c *candidate) String() string { return c.rules.Name + "@" + c.addr }

func (c *candidate) millis() diskless.Time { return 1 + diskless.Time(c.now()/millisecond) }

func (c *candidate) date() successor.Date { return epoch + c.skew + successor.Date(c.w.now/1000) }

// step calls f with the rules, and then does what follows from them.
func (c *candidate) step(f func(now diskless.Time)) {
	now := c.millis()
	if m := c.member; m != nil && m.stopped {
		c.member = nil
		c.rules.Ended(now, m.failed)
	} else if m != nil {
		c.rules.Observe(now, m.state())
	}
	f(now)
	reseated := c.reconcile(now)
	c.worker.stepped(now)
	stamp := c.rules.Stamp(now)
	if stamp == c.stamp && !reseated {
		return
	}
	c.stamp = stamp
	if v := c.rules.View(); c.w.trace != nil {
		c.w.logf("%s follows %q; view %.2x/%d/%d with %v, id %x, member %v",
			c, stamp.Leader, v.Cluster[:], v.Term, v.Index, v.Voters(), c.status(now).ID, c.member != nil)
	}
	c.w.checkView(c.rules.View())
	c.steward.follow(c.rules.View())
	c.checkQuery()
	for _, q := range c.waiting {
		c.after(0, func() { c.answer(q) })
	}
	c.waiting = nil
	c.wakeUp()
}

// reconcile starts and stops the member as the rules say, and reports whether it has done either.
func (c *candidate) reconcile(now diskless.Time) bool {
	disk, running := c.disk, c.member
	seat := c.rules.Seat
	if c.member != nil && seat != c.disk.seat {
		c.member.stop(false)
		c.member = nil
	}
	if c.disk != nil && seat != c.disk.seat {
		c.disk = nil
	}
	switch {
	case seat == nil || c.member != nil:
	case c.w.now < c.broken:
		c.w.count("member failed")
		c.disk = nil
		c.rules.Ended(now, true)
	case !c.rules.Status(now).Able:
		c.w.failf("%s has got a Seat, although it may not run a member", c)
	default:
		c.w.checkSeat(seat)
		c.disk = newDisk(c.w, seat)
		c.member = startMember(c)
	}
	return c.disk != disk || c.member != running
}

func (c *candidate) tick() {
	c.tend()
	c.after(tendEvery, c.tick)
}

func (c *candidate) wakeUp() {
	if !c.tending {
		c.tending = true
		c.after(0, func() { c.tending = false; c.tend() })
	}
}

// tend lets time pass for the rules, and has a leader change the members.
func (c *candidate) tend() {
	c.step(c.worker.remind)
}

// state returns what the candidate tells the orchestrator.
func (c *candidate) state() (s diskless.State, why string) {
	if c.ended != 0 || c.w.now < c.pausedUntil {
		return diskless.Stuck, "it does not answer"
	}
	c.step(func(now diskless.Time) { s, why = c.rules.State(now) })
	return s, why
}

func (c *candidate) ready() bool {
	s, _ := c.state()
	return s == diskless.Ready
}

// terminate is SIGTERM. The vote is handed over while the job ends.
func (c *candidate) terminate() {
	c.w.logf("%s is terminated", c)
	c.pod.Leaving = true
	c.after(0, func() {
		if c.member != nil {
			c.w.count("voter terminated")
		}
		c.step(func(diskless.Time) { c.rules.Wants(diskless.Retire) })
		told := c.millis()
		c.steward.close(func() { c.leave(told) })
	})
}

// leave gives up the vote, and ends the candidate.
func (c *candidate) leave(told diskless.Time) {
	c.step(func(diskless.Time) { c.rules.Wants(diskless.Leave) })
	began, unanswered := c.millis(), 0
	for _, addr := range c.rules.Farewell() {
		unanswered++
		c.ask(addr, false, func(*diskless.Status) { unanswered-- })
	}
	c.after(farewellMax, func() { unanswered = 0 })
	var look func()
	look = func() {
		var what string
		c.step(func(now diskless.Time) {
			what = c.rules.Awaits(now, diskless.Departure{Told: now - told, Idle: now - began})
		})
		if what != "" || unanswered > 0 {
			c.after(changePause, look)
			return
		}
		if c.member != nil && !c.rules.Last() {
			c.w.count("vote not taken over")
		} else if c.member == nil && c.millis()-began > diskless.HandoverMax {
			c.w.count("successor awaited")
		}
		c.worker.close()
		c.end(false)
	}
	look()
}

// end ends the process. Its connections are closed, unless its machine is lost.
func (c *candidate) end(lost bool) {
	w := c.w
	if c.ended != 0 {
		return
	}
	w.logf("%s ends", c)
	w.deletePod(c.pod)
	if c.member != nil {
		c.member.stop(lost)
	}
	for _, q := range c.waiting {
		if !lost {
			q.reply(nil)
		}
	}
	c.ended, w.running = max(w.now, 1), slices.DeleteFunc(slices.Clone(w.running), func(other *candidate) bool { return other == c })
}
