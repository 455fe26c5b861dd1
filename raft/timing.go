package raft

import "math/bits"

// Election timing. Members report their settings to each other, and differences are
// reported. With Config.AutoTiming, a leader derives the smallest election timeout and
// the heartbeat from measurements, like Dynatune (arXiv 2507.15154): with a short
// timeout a failed leader is soon replaced, and how short it can be depends on the
// network. Followers adopt the timeout from the heartbeats. It is never below AutoFloor
// or above the configured one; delay.go makes it longer. Timing determines when elections start, but not who may
// win, so a wrong measurement can only reduce availability, not safety.

const (
	// linkSamples is how many rounds must be measured before the result is used, and
	// linkMemory the number of rounds over which the loss is smoothed.
	linkSamples = 32
	linkMemory  = 128
	// beatFloor is the shortest heartbeat that automatic timing aims at: 200 per second
	// to each member. The heartbeat is shorter if Config.Heartbeat is, or if ElectionMin
	// would otherwise contain too few of them for a lossy link.
	beatFloor = 5 * Millisecond
	// tunedFor is how long a server keeps its tuned timing without a leader, in
	// configured election timeouts. Then it returns to the configured timing, to end
	// split votes caused by a short timeout.
	tunedFor = 2
	// calmFor is how long a smaller timeout must have been sufficient before it is
	// adopted, in configured election timeouts.
	calmFor = 10
)

// link is what a leader has measured about its link to a member, from the replies to
// its heartbeats.
type link struct {
	rtt         Duration // smoothed round trip
	dev         Duration // smoothed deviation from it
	loss        int      // smoothed loss of rounds, in millionths
	round       uint64   // the latest one that was answered
	skipped     uint64   // later rounds that were not sent to the member
	samples     int      // number of rounds measured, up to linkMemory
	boot        Boot     // of the process that answers
	timingKnown bool     // that process has reported its timing to this leader
	shortest    Duration // round trip since spanAt; see noteRoundTrip
	spanAt      Time
	steady      Duration // shortest round trip of the span before
}

// tuning is the timing that replaces the configured one.
type tuning struct {
	electionMin Duration // 0 if the configured one applies
	heartbeat   Duration // 0 if the configured one applies

	// Used by leaders only.
	peak   Duration // the largest timeout that was necessary since peakAt
	peakAt Time
}

// memberTiming is the configured timing that a member has reported.
type memberTiming struct {
	id                                  NodeID
	electionMin, electionMax, heartbeat Duration
}

// measure updates p's link with the reply to a heartbeat.
func (c *Core) measure(p *peer, m *Message) {
	r, l := &m.HeartbeatReply, &p.link
	if m.Boot != l.boot {
		l.boot, l.timingKnown = m.Boot, false
	}
	if r.Round <= l.round || r.Round > c.round {
		return // a later round was answered first, so this one counts as lost
	}
	skipped := min(l.skipped, r.Round-l.round-1)
	if l.skipped -= skipped; l.round != 0 { // earlier rounds were not sent to this process
		for range min(r.Round-l.round-1-skipped, linkMemory) {
			l.count(million)
		}
	}
	l.round = r.Round
	l.count(0)
	c.noteRoundTrip(p, min(r.Sent, c.eager))
	rtt := min(Duration(c.eager-min(r.Sent, c.eager)), c.AnswerTimeout())
	if l.rtt == 0 {
		l.rtt, l.dev = rtt, rtt/2
	} else { // as TCP does (RFC 6298)
		l.dev += (max(l.rtt-rtt, rtt-l.rtt) - l.dev) / 4
		l.rtt += (rtt - l.rtt) / 8
	}
}

// count adds a round to the smoothed loss: lost is 0, or a million if it was lost. The
// loss is the mean of the first linkMemory rounds, and later ones replace a part of it.
func (l *link) count(lost int) {
	l.samples = min(l.samples+1, linkMemory)
	l.loss += (lost - l.loss) / l.samples
}

const million = 1_000_000

// beatsPerTimeout returns how many heartbeats an election timeout must contain so that
// about one in 100,000 timeouts expires even though the leader is alive. loss is the
// loss of round trips, in millionths. It returns 0 if too many are lost.
func beatsPerTimeout(loss int) Duration {
	for _, row := range [...]struct {
		loss  int
		beats Duration
	}{{20_000, 3}, {100_000, 4}, {200_000, 5}, {400_000, 8}, {600_000, 12}} {
		if loss <= row.loss {
			return row.beats
		}
	}
	return 0
}

// tune adapts the timing to the measurements. A larger timeout is adopted at once, a
// smaller one only after a value at least 25 % lower has sufficed for a while.
func (c *Core) tune() {
	if !c.cfg.AutoTiming {
		return
	}
	need, beats, known := c.neededTiming()
	t := c.tuned
	now := c.electionMin()
	switch {
	case !known:
		t = tuning{}
	case t.peakAt == 0:
		t.peak, t.peakAt = need, c.now
	case need > now:
		t.electionMin = need
	case c.now-t.peakAt > Time(calmFor*c.cfg.ElectionMax):
		if 4*t.peak <= 3*now {
			t.electionMin = t.peak
		}
		t.peak, t.peakAt = need, c.now
	}
	t.peak = max(t.peak, need)
	t.heartbeat = 0
	if t.electionMin != 0 {
		t.heartbeat = min(c.cfg.Heartbeat, t.electionMin/beats)
	}
	c.setTuning(t)
}

// neededTiming returns the smallest election timeout that suits the links to all voters
// that answer, and how many heartbeats it must contain. known is false if there are too
// few measurements, or if so much is lost that the configured timing must be used.
func (c *Core) neededTiming() (electionMin, beats Duration, known bool) {
	electionMin, beats = min(AutoFloor, c.cfg.ElectionMin), 3
	for k := range c.lead.peers {
		p := &c.lead.peers[k]
		if !c.config().votes(p.id) || p.lost {
			continue
		}
		n := beatsPerTimeout(p.link.loss)
		if p.link.samples < linkSamples || n == 0 {
			return 0, 0, false
		}
		beats = max(beats, n)
		electionMin = max(electionMin, 2*(p.link.rtt+4*p.link.dev), n*beatFloor)
	}
	return min(electionMin, c.cfg.ElectionMin), beats, true
}

// setTuning puts a timing in force, and reports it if the election timeout has changed.
func (c *Core) setTuning(t tuning) {
	before := c.electionMin()
	c.tuned = t
	if c.electionMin() != before {
		c.event(EventTimingTuned, 0, 0, ReasonNone)
	}
}

// adoptTiming adopts the election timeout of the leader, and reports whether the timing
// in force has changed.
func (c *Core) adoptTiming(electionMin Duration) bool {
	if !c.cfg.AutoTiming {
		return false
	}
	if electionMin != 0 {
		electionMin = min(max(electionMin, AutoFloor), c.cfg.ElectionMin)
	}
	if electionMin == c.tuned.electionMin {
		return false
	}
	c.setTuning(tuning{electionMin: electionMin})
	return true
}

// isTuned reports whether a tuned timing is in force.
func (c *Core) isTuned() bool {
	return c.tuned.electionMin != 0 && (c.role == Leader ||
		c.heard.ever && c.now-c.heard.at < Time(tunedFor*c.cfg.ElectionMax))
}

// electionMin returns the smallest election timeout in force.
func (c *Core) electionMin() Duration {
	if c.isTuned() && c.delays.timeout == 0 {
		return min(c.tuned.electionMin, c.cfg.ElectionMin)
	}
	return c.waitMin()
}

// electionMax returns the largest election timeout in force. Its ratio to the smallest
// is the configured one, unless delays have made it longer.
func (c *Core) electionMax() Duration {
	if c.delays.timeout != 0 {
		return c.AnswerTimeout()
	}
	least := c.electionMin()
	hi, lo := bits.Mul64(uint64(c.cfg.ElectionMax-c.cfg.ElectionMin), uint64(least))
	spread, _ := bits.Div64(hi, lo, uint64(c.cfg.ElectionMin)) // least is not above ElectionMin
	return least + Duration(spread)
}

// heartbeat returns the time between two rounds of heartbeats.
func (c *Core) heartbeat() Duration {
	if c.tuned.heartbeat != 0 && c.role == Leader {
		return c.tuned.heartbeat
	}
	return c.cfg.Heartbeat
}

// askTiming greets the members whose processes have not reported their timing to this
// leader yet. They greet back.
func (c *Core) askTiming() {
	if c.round%8 != 0 {
		return // a reply may be on its way
	}
	for k := range c.lead.peers {
		if p := &c.lead.peers[k]; p.link.round != 0 && !p.link.timingKnown {
			c.greet(p.id)
		}
	}
}

// noteTiming records the timing in a greeting, and reports it once if it differs from
// this server's. If the greeting asks for this server's timing, it greets back.
func (c *Core) noteTiming(m *Message) {
	g := &m.Greet
	if g.ElectionMin == 0 || !c.config().has(m.From) {
		return
	}
	if p := c.peer(m.From); c.role == Leader && p != nil && p.link.boot == m.Boot && !p.link.timingKnown {
		p.link.timingKnown = true
		c.greet(m.From) // the member greeted first, so it does not know this leader's timing
	}
	if c.role == Follower && c.leader == m.From && c.hard.Standing == Admitted {
		c.greet(m.From)
	}
	t := memberTiming{id: m.From, electionMin: g.ElectionMin, electionMax: g.ElectionMax, heartbeat: g.Heartbeat}
	known := c.timingOf(m.From)
	if known == nil {
		c.timings = append(c.timings, memberTiming{id: m.From,
			electionMin: c.cfg.ElectionMin, electionMax: c.cfg.ElectionMax, heartbeat: c.cfg.Heartbeat})
		known = &c.timings[len(c.timings)-1]
	}
	if *known == t {
		return
	}
	*known = t
	if c.timingDiffers(m.From) {
		c.event(EventTimingDiffers, m.From, 0, ReasonNone)
	}
}

// timingOf returns the timing that a member has reported, or nil.
func (c *Core) timingOf(id NodeID) *memberTiming {
	for k := range c.timings {
		if c.timings[k].id == id {
			return &c.timings[k]
		}
	}
	return nil
}

// timingDiffers reports whether a member's timing differs from this server's.
func (c *Core) timingDiffers(id NodeID) bool {
	t := c.timingOf(id)
	return t != nil && (t.electionMin != c.cfg.ElectionMin || t.electionMax != c.cfg.ElectionMax || t.heartbeat != c.cfg.Heartbeat)
}
