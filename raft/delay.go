package raft

// Delays: a long way, a busy process. An election timeout has to cover the time from one
// heartbeat to the answer to the next, or leases lapse and leaders are deposed although all
// servers run. With Config.TimeoutLimit it grows when the measured delay needs it, and
// shrinks when the delay has been short for a while. Three things are measured:
//
//   - by a leader, how late a majority answers. That includes its own pauses, and those of
//     the voters that it depends on;
//   - by a leader, the shortest round trip within delaySpan to each voter of the fastest
//     majority that remains after any one loss. One pause of one voter does not show in it;
//   - by a server without a leader, how long its pre-votes take to be answered.
//
// Only answers count: silence may be a failure, which must not take longer to notice. The
// leader sends its timeout with each heartbeat, and a longer one to a voter that is too slow for it.
// Followers adopt it, and keep it when they are elected.
// Safety does not depend on any of this, since each promise has its own length.

const (
	// delayCalm is the shortest time for which a delay is remembered.
	delayCalm = 10 * Second
	// delaySpan is the time in which a voter's shortest round trip is taken. After a pause a
	// voter answers old and new heartbeats within it.
	delaySpan = 500 * Millisecond
	// askedMax is the number of requests for votes whose times are kept. Older ones count as
	// the oldest of these.
	askedMax = 8
)

// delays is what a server has measured, and the timeout that follows from it.
type delays struct {
	timeout  Duration       // in force instead of Config.ElectionMin; 0 unless it is longer
	raisedAt Time           // when it last grew; all times are on the eager clock
	peak     Duration       // the longest delay in the current period of measurement
	led      Duration       // for how long this server has led in it, in any number of terms
	asked    [askedMax]Time // when the latest campaigns began, by their ids; 0 if they did not
}

// waitMin returns the smallest election timeout, unless automatic timing has shortened it.
func (c *Core) waitMin() Duration { return max(c.cfg.ElectionMin, c.delays.timeout) }

// AnswerTimeout returns how long a member may take to answer: the largest election timeout,
// unless automatic timing has shortened it.
func (c *Core) AnswerTimeout() Duration { return max(c.cfg.ElectionMax, 2*c.delays.timeout) }

// timeoutFor returns the election timeout that is just enough for a delay. A job needs its
// lease for TransferRest more.
func (c *Core) timeoutFor(delay Duration) Duration {
	return c.cfg.Heartbeat + c.cfg.TransferRest + delay
}

// ampleFor returns the timeout that is chosen for a delay. It lasts until the delay has more
// than doubled, and leases outlast four times the delay.
func (c *Core) ampleFor(delay Duration) Duration { return 2 * c.timeoutFor(2*delay) }

// noteDelay handles the delay of the answer to a message that was sent at sent.
//
// A single outage must not make failures take long to notice. So a delay counts as one timeout
// at most, and not at all if the timeout has grown since the message was sent.
func (c *Core) noteDelay(sent Time, delay Duration) {
	d := &c.delays
	if sent < d.raisedAt {
		return
	}
	if c.waitMin() >= c.cfg.TimeoutLimit { // it is only reported
		d.peak = max(d.peak, delay)
		return
	}
	delay = min(delay, c.waitMin())
	d.peak = max(d.peak, delay)
	if c.timeoutFor(2*delay) <= c.waitMin() {
		return
	}
	d.raisedAt, d.peak, d.led = c.eager, delay, 0
	if c.timeoutFor(delay+delay/8) > c.waitMin() {
		delay = c.waitMin() // a busy job has ended with its lease, and so has the delay that it caused
	}
	c.stretch(c.ampleFor(delay))
}

// stretch puts a timeout in force, as far as it is within the configured range, and reports
// whether that is a change.
func (c *Core) stretch(timeout Duration) bool {
	if timeout = min(timeout, c.cfg.TimeoutLimit); timeout <= c.cfg.ElectionMin {
		timeout = 0
	}
	if timeout == c.delays.timeout {
		return false
	}
	c.delays.timeout = timeout
	c.event(EventTimingTuned, 0, 0, ReasonNone)
	return true
}

// calmDown is called by a leader once per heartbeat. It ends the period of measurement if that is
// over, and shortens the timeout if it was too long throughout.
func (c *Core) calmDown() {
	d := &c.delays
	if d.led += c.heartbeat(); d.led < max(delayCalm, 2*d.timeout) {
		return
	}
	peak := max(d.peak, c.lateSince(c.answeredSince()))
	d.peak, d.led = 0, 0
	switch ample := c.ampleFor(peak); {
	case c.timeoutFor(3*peak) <= c.cfg.ElectionMin:
		c.stretch(0)
	case 4*ample <= 3*d.timeout:
		c.stretch(ample)
	}
}

// lateSince returns the delay of an answer that arrives now, if the previous one was to a
// message sent at sent.
func (c *Core) lateSince(sent Time) Duration { return Duration(c.eager-sent) - c.cfg.Heartbeat }

// noteAcked records that p has answered a message that was sent at sent. If the majority was
// waiting for that, it notes the delay.
func (c *Core) noteAcked(p *peer, sent Time) {
	late := c.lateSince(p.ackedSent) > c.delays.peak // otherwise the majority is not late either
	var before Time
	if late {
		before = c.answeredSince()
	}
	p.answered, p.ackedSent = true, max(p.ackedSent, sent)
	if late && c.answeredSince() > before {
		c.noteDelay(before, c.lateSince(before))
	}
}

// noteRoundTrip records the round trip of a heartbeat that was sent to p at sent.
func (c *Core) noteRoundTrip(p *peer, sent Time) {
	l, trip := &p.link, Duration(c.eager-sent)
	if l.spanAt == 0 {
		l.spanAt, l.shortest = c.eager, trip
	}
	if l.shortest = min(l.shortest, trip); c.eager-l.spanAt < Time(delaySpan) {
		return
	}
	l.spanAt, l.steady = 0, l.shortest
	if m, _ := c.config().Member(p.id); m.Promote || c.config().votes(p.id) && !c.dispensable(p) {
		c.noteDelay(sent, l.shortest)
	}
}

// dispensable reports whether a majority of other followers answers sooner than p. No single loss
// makes a leader depend on p then.
func (c *Core) dispensable(p *peer) bool {
	return c.config().Majority(func(id NodeID) bool {
		q := c.peer(id)
		return q != nil && !q.lost && q.link.round != 0 && q.link.steady < p.link.steady
	})
}

// ownTimeout returns the timeout of a dispensable voter for which the common one is too short, and otherwise 0.
// That voter would repeat its requests before their answers arrive. It grows by doubling, so it seldom changes.
func (c *Core) ownTimeout(p *peer) Duration {
	needed, timeout := min(c.timeoutFor(2*p.link.steady), c.cfg.TimeoutLimit), c.waitMin()
	if needed <= timeout || !c.config().votes(p.id) || !c.dispensable(p) {
		return 0
	}
	for timeout < needed {
		timeout *= 2
	}
	return min(timeout, c.cfg.TimeoutLimit)
}

// notePreVoteReply notes the delay of the reply to a pre-vote, even of an earlier campaign: if
// all replies take longer than the timeout, there are no others.
func (c *Core) notePreVoteReply(m *Message) {
	r := &m.VoteReply
	if !r.Pre || c.leader != 0 || !c.config().votes(m.From) || c.campaign.id-r.Campaign > 1<<16 {
		return // the last case is a campaign of another process
	}
	id := max(r.Campaign, c.campaign.id-min(c.campaign.id, askedMax-1))
	if sent := c.delays.asked[id%askedMax]; sent != 0 {
		c.noteDelay(sent, Duration(c.eager-sent))
	}
}

// toldTimeout returns the timeout for a leader's heartbeats, or 0 if it is the configured one and
// not long. With a long one the heartbeat may be long, too, so followers without a setting
// adopt it.
func (c *Core) toldTimeout() Duration {
	if t := c.electionMin(); t > DefaultElectionMin || c.delays.timeout != 0 {
		return t
	}
	return c.tuned.electionMin
}

// adoptStretch adopts the leader's timeout in place of what this server has measured, and
// reports whether the timeout has changed. While a long one stays, so do the measurements of this
// server's own terms, or it would never shrink where leaders change often.
func (c *Core) adoptStretch(timeout Duration) bool {
	changed := c.stretch(timeout)
	if changed || c.delays.timeout == 0 {
		c.delays.peak, c.delays.led = 0, 0
	}
	return changed
}

// seeks reports whether seekMembers has something to do at c.timer.seekAt.
func (c *Core) seeks() bool {
	return c.timer.seekAt != 0 && c.role != Leader && c.hard.Standing == Admitted
}

// seekMembers greets all members while a server waits for longer than the configured timeout. One
// that has lost its disk listens only that long before it founds a cluster; see Config.FoundingRest.
func (c *Core) seekMembers() {
	if c.seeks() && c.now >= c.timer.seekAt {
		c.timer.seekAt = c.now + Time(c.cfg.ElectionMax)
		c.greetAll()
	}
}

// timeoutNeeded returns an election timeout that suits the measured delay if the one in force
// is too short for it and cannot grow, and otherwise 0.
func (c *Core) timeoutNeeded() Duration {
	follows := c.leader != 0 && c.role != Leader // so its measurements are old
	if follows || c.waitMin() < c.cfg.TimeoutLimit || c.timeoutFor(c.delays.peak) <= c.waitMin() {
		return 0
	}
	return c.ampleFor(c.delays.peak)
}
