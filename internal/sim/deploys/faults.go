package deploys

// A side is where a candidate is in a partition.
type side uint8

const (
	west side = iota
	east
	bridge // it reaches both
)

var anywhere = []side{west, west, west, east, east, east, bridge}

// A climate says whether faults occur.
type climate uint8

const (
	calm climate = iota
	storm
)

// weather is the state of the faults.
type weather struct {
	climate    climate
	splitUntil Time
	oneWay     bool   // what the east sends still arrives
	newcomers  []side // where new candidates may be
	noisyUntil Time   // messages are lost, delayed and repeated
	lateUntil  Time   // faults, or the messages that they have delayed, have ended by then
	clearUntil Time   // no fault begins before
	slowStart  Time   // for how long a new member hears nothing, since its disk is slow
	spell      int    // counts the changes of climate
}

// faultTime returns how long a fault lasts. Some outlast the wait of a founder.
func (w *world) faultTime() Time { return w.upTo(oneOf(w, second, 5*second, 15*second, 50*second)) }

// setClimate ends all faults, and lets those of a climate begin.
func (w *world) setClimate(to climate) {
	w.heal()
	w.climate = to
	w.spell++
	spell, every := w.spell, oneOf(w, 3*second, 10*second, 30*second)
	var next func()
	next = func() {
		if w.spell == spell && to != calm {
			w.fault()
			w.after(w.upTo(every), next)
		}
	}
	next()
}

func (w *world) heal() {
	if w.climate != calm || w.splitUntil != 0 {
		w.lateUntil = max(w.lateUntil, w.now)
	}
	w.splitUntil, w.noisyUntil, w.record.rivalRuns = 0, 0, 0
	for _, c := range w.running {
		c.broken, c.unfit, c.access = 0, 0, access{}
		c.resume()
	}
}

// resume ends a pause.
func (c *candidate) resume() {
	w := c.w
	if c.pausedUntil <= w.now {
		return
	}
	old := w.events.heap
	w.events.heap = nil
	for _, e := range old {
		if e.in == c && e.at == c.pausedUntil {
			e.at = w.now
		}
		w.events.insert(e)
	}
	c.pausedUntil = 0
}

// fault begins one fault.
func (w *world) fault() {
	if len(w.running) == 0 || w.now < w.clearUntil {
		return
	}
	c, until := oneOf(w, w.running...), w.now+w.faultTime()
	switch kind := w.rand.IntN(8); {
	case w.oneIn(2):
		w.witnessFault(c, until)
	case kind < 3:
		w.split(until, anywhere, anywhere)
	case kind == 3:
		w.note("noise", "all", until)
		w.noisyUntil = until
	case kind == 4 && c.pausedUntil <= w.now:
		w.note("process paused", c, until)
		c.pausedUntil = until
	case kind == 5 && c.member != nil:
		w.note("member failed", c, w.now)
		c.member.quit(true)
	case kind == 6:
		w.note("disk broken", c, until)
		c.broken = until
	}
}

func (w *world) note(fault string, at any, until Time) {
	w.count(fault)
	w.logf("%s: %v, until %d", fault, at, until/millisecond)
}

// split begins a partition. The candidates that run are put on any of some sides, and those that will start on any of others.
func (w *world) split(until Time, old, newcomers []side) {
	w.splitUntil, w.oneWay, w.newcomers = until, w.oneIn(4), newcomers
	sides := map[side][]*candidate{}
	for _, c := range w.running {
		c.side = oneOf(w, old...)
		sides[c.side] = append(sides[c.side], c)
	}
	if w.oneWay {
		w.note("one-way partition", sides, until)
	} else {
		w.note("partition", sides, until)
	}
}

// noise reports true once in n times, while the network is noisy.
func (w *world) noise(n int) bool { return w.now < w.noisyUntil && w.oneIn(n) }

// strikes reports true once in n times, in a storm.
func (w *world) strikes(n int) bool { return w.climate == storm && w.oneIn(n) }

// latency returns how long a message takes.
func (w *world) latency() Time {
	if w.noise(25) {
		late := w.upTo(oneOf(w, 200*millisecond, 200*millisecond, 6*second))
		w.lateUntil = max(w.lateUntil, w.now+late)
		return late
	}
	return millisecond/4 + w.upTo(millisecond/4)
}

// carry has a candidate do something a moment later, if the message of another one reaches it.
func (w *world) carry(from, to *candidate, do func()) {
	cut := from.side == west && to.side == east || from.side == east && to.side == west && !w.oneWay
	switch {
	case from == to:
		to.after(0, do)
	case cut && w.now < w.splitUntil, w.noise(25):
	default:
		w.events.push(w.now+w.latency(), to, do)
	}
}
