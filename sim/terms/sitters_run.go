package terms

import "slices"

// runSitters simulates one seed with sitters on separate servers.
func runSitters(seed uint64) (Result, error) {
	w := newWorld(seed)
	w.cfg.TTL = []Time{1000, 2000, 4000}[w.rand.IntN(3)] * millisecond
	c := w.foundCluster(separate)
	for range sittersAtOnce {
		c.newSitter()
	}
	c.tenantFault()
	c.sitterFault()
	w.runUntil(faultTTLs / 2 * w.cfg.TTL)
	w.over, w.calm = true, true
	w.runUntil(w.now + calmTTLs/2*w.cfg.TTL)
	c.checkSittersAtRest()
	return w.result, w.err
}

// sitterFault hits a client or its connection, and plans the next fault.
func (c *cluster) sitterFault() {
	w := c.w
	if w.over {
		return
	}
	w.at(w.now+w.upTo(120), c.sitterFault)
	c.sitters = slices.DeleteFunc(c.sitters, func(t *sitter) bool { return t.gone && (t.ended != 0 || !t.opened) })
	switch t := c.sitters[w.rand.IntN(len(c.sitters))]; {
	case !t.trusts() || t.written < 0:
	case w.rand.IntN(5) == 0:
		t.gone = true
		c.newSitter()
	case w.rand.IntN(4) == 0:
		t.line.work()
		t.connect() // while its writes are on their way
	case w.rand.IntN(2) == 0: // it stays at a member that has no majority, and reaches no other
		t.line.socket.s.m.cutOff, t.stuck = w.now+w.upTo(300), w.now+w.upTo(300)
	default: // it still receives, but is not heard
		t.line.mute, t.stuck = true, w.now+w.upTo(300)
	}
}

// checkSittersAtRest checks a cluster without faults: there is a master, idle sessions add nothing to the log and
// get their events at once, an election drops nobody, and a silent session ends after its timeout.
func (c *cluster) checkSittersAtRest() {
	w := c.w
	living := slices.DeleteFunc(slices.Clone(c.sitters), func(t *sitter) bool { return t.gone })
	before, resumed := c.entries, w.result["resumed"]
	if w.runUntil(w.now + 3*w.cfg.TTL); c.entries != before {
		w.failf("idle sessions have added %d entries", c.entries-before)
	}
	c.handOver()
	w.runUntil(w.now + 2*w.cfg.TTL)
	at := slices.IndexFunc(living, func(t *sitter) bool { return t.holds })
	if at < 0 || w.result["resumed"] != resumed || slices.ContainsFunc(living, func(t *sitter) bool { return !t.trusts() }) {
		w.failf("long after the last fault, there is no master, or a client has lost its connection")
		return
	}
	master := living[at]
	master.gone = true
	for limit := master.line.said + w.cfg.TTL*5/4; master.ended == 0 && w.now < limit; {
		w.runUntil(w.now + millisecond)
	}
	if master.ended < master.line.said+w.cfg.TTL {
		w.failf("a silent session ends early or late")
	}
	if w.runUntil(w.now + w.cfg.TTL/8); !slices.ContainsFunc(living, func(t *sitter) bool { return t.trusts() && t.holds }) {
		w.failf("nobody follows a master whose session has ended")
	}
}
