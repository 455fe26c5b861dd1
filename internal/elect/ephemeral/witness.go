package ephemeral

import (
	"net"
	"sync/atomic"
	"time"

	"veche/internal/elect/voter"
	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/witness"
	"veche/internal/service/api"
)

// hold is what a witness worker keeps beside the rules.
type hold struct {
	master  atomic.Bool                     // the steward holds a term
	state   atomic.Pointer[witness.Summary] // as of the latest step
	tested  atomic.Int64                    // when a test of the disk has last succeeded
	passing atomic.Bool                     // a transfer of the leadership is under way
	askedAt atomic.Int64                    // when it has last asked a member that has dialed it

	testing chan struct{} // closed when the latest test of the disk has ended; only the witness worker uses it
	podless bool          // it has logged that it does without pods; likewise

	// Node.mu guards the rest.
	cover   *cover // of the latest server
	seceded bool   // that server was told to go on alone
	logged  struct{ held, uncovered bool }
}

// A cover tells one server until when it may serve. It does so without Node.mu, which is held while that server stops.
type cover struct {
	c     *witnessWorker
	until atomic.Int64
}

// Covers implements voter.Witness.
func (v *cover) Covers() bool { return int64(v.c.now()) < v.until.Load() }

// Report implements voter.Witness.
func (v *cover) Report() *api.WitnessReport { return v.c.Witness() }

// newCover returns the cover of a server that is about to start. The caller holds mu.
func (c *witnessWorker) newCover() voter.Witness {
	c.hold.cover = &cover{c: c}
	c.hold.cover.until.Store(int64(c.rules.CoveredUntil()))
	return c.hold.cover
}

// SetMaster records whether the steward holds a term.
func (n *Node) SetMaster(holds bool) {
	if n.worker.hold.master.Swap(holds) != holds {
		n.wakeUp()
	}
}

// Witness returns the state of the witness. It does not wait.
func (n *Node) Witness() *api.WitnessReport {
	w, now := n.cfg.Ephemeral.Witness, n.now()
	r := &api.WitnessReport{Name: w.Label(), Timeout: w.Timeout.Milliseconds()}
	if s := n.worker.hold.state.Load(); s != nil {
		r.Cover, r.Founds = int64(max(s.Covered-now, 0)), int64(max(s.Founds-now, 0))
		r.Holder, r.Held, r.Failure = s.Holder, s.Held && r.Cover > 0, s.Failure
	}
	return r
}

// applyWitness makes the server agree with the rules. The caller holds mu.
func (c *witnessWorker) applyWitness() {
	h, server, now := &c.hold, c.seat.server, c.now()
	c.rules.Steward(h.master.Load(), c.unfit.Load())
	h.state.Store(new(c.rules.Summary(now)))
	if server == nil {
		return
	}
	if c.rules.Seat != c.seat.taken {
		h.cover.until.Store(0) // the rules have the cover of another cluster, and a fence must stay
		return
	}
	h.cover.until.Store(int64(c.rules.CoveredUntil()))
	fenced, alone := c.rules.Fence()
	if server.Fence(fenced); alone && !h.seceded {
		server.Secede()
		c.log.Warn("the other voter does not answer, so this voter goes on alone; terms and stored values are kept")
	}
	h.seceded = alone
}

// tendWitness logs what has changed, and lets another voter lead if only that one reaches the witness.
// The caller holds mu.
func (c *witnessWorker) tendWitness(now diskless.Time) {
	h, s := &c.hold, c.rules.Summary(now)
	uncovered := c.seat.server != nil && s.Covered != 0 && now >= s.Covered
	switch w := c.cfg.Ephemeral.Witness; {
	case uncovered && !h.logged.uncovered:
		c.log.Warn("the Lease object was not renewed in time, so there is no master until it is; check that the pods "+
			"reach the API server", "holder", s.Holder)
		h.logged.held = false
	case s.Held && !h.logged.held && s.Holder == c.self.Name:
		c.log.Info("this candidate holds the Lease object, and renews it for the cluster; any candidate can be "+
			"the master", "witness", w.Label(), "timeout", w.Timeout,
			"cover", time.Duration(s.Covered-now)*time.Millisecond)
		h.logged.held = true
	case !uncovered && h.logged.uncovered && c.seat.server != nil:
		c.log.Info("the Lease object is renewed again", "holder", s.Holder)
	case s.Holder != c.self.Name:
		h.logged.held = false
	}
	h.logged.uncovered = uncovered
	if c.rules.Heir(now) != 0 && h.passing.CompareAndSwap(false, true) {
		c.tasks.Go(func() {
			c.passLeadership()
			c.pause(hedgeAfter, nil)
			h.passing.Store(false)
		})
	}
}

// adviseOnHolder returns the end of a sentence about a holder of the witness that cannot be reached, or "".
func (c *witnessWorker) adviseOnHolder(now diskless.Time) string {
	for _, addr := range c.rules.Summary(now).Unreached {
		if _, port, err := net.SplitHostPort(addr); err == nil {
			return ", since it cannot reach the pod that holds the Lease object; let the candidates reach each " +
				"other at port " +
				port + ", as with a NetworkPolicy"
		}
	}
	return ""
}
