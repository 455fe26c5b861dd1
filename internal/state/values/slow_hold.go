package values

import (
	"veche/internal/consensus/capacity"
	"veche/internal/state/store"
)

// shortMillis is how long the disk counts as short of room after a call of Hurry.
const shortMillis = 3000

// A SlowHold is a Hold for a reader that waits for a client or a peer. It ends when capacity.Hold says
// so. A nil SlowHold keeps nothing and never ends.
type SlowHold struct {
	hold  Hold
	ended chan struct{}

	// Guarded by the Disk's mu.
	lent      bool  // its reader copes with missing values, so it is released as soon as it ends
	discarded int64 // that of the collector when it began
	state     capacity.Hold
	released  bool
}

// HoldSlowly is Hold for a reader that stops reading and calls Release when Ended is closed. d may be nil.
func (d *Disk) HoldSlowly() *SlowHold {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.holdSlowly(d.collector.current)
}

// Slow returns a SlowHold on the values of h. Both must be released.
func (h Hold) Slow() *SlowHold {
	if h.d == nil {
		return nil
	}
	h.d.mu.Lock()
	defer h.d.mu.Unlock()
	return h.d.holdSlowly(h.at)
}

func (d *Disk) holdSlowly(at store.Revision) *SlowHold {
	h := &SlowHold{hold: d.hold(at), ended: make(chan struct{}), discarded: d.collector.discarded}
	d.collector.slow[h] = struct{}{}
	return h
}

// Ended returns a channel that is closed when the hold must give way.
func (h *SlowHold) Ended() <-chan struct{} {
	if h == nil {
		return nil
	}
	return h.ended
}

// Moved notes that the client or the peer has taken data.
func (h *SlowHold) Moved() {
	if h == nil {
		return
	}
	h.hold.d.mu.Lock()
	defer h.hold.d.mu.Unlock()
	h.state.IdleMillis = 0
}

// Release lets the values be dropped. It may be called more than once.
func (h *SlowHold) Release() {
	if h == nil {
		return
	}
	h.hold.d.mu.Lock()
	defer h.hold.d.mu.Unlock()
	h.release()
}

func (h *SlowHold) release() {
	if c := &h.hold.d.collector; !h.released {
		h.released = true
		delete(c.slow, h)
		c.release(h.hold.at)
	}
}

// Review ends the slow holds that must give way. It must be called regularly, with the time since the last call.
func (d *Disk) Review(millis int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &d.collector
	for h := range c.slow {
		s := &h.state
		s.Garbage, s.Store, s.Short = c.keptBy(h), d.LargeSize(), c.short > 0
		if s.IdleMillis += millis; s.GivesWay() {
			delete(c.slow, h)
			if close(h.ended); h.lent {
				h.release()
			}
		} else if s.Garbage > 0 {
			s.KeptMillis += millis
		}
	}
	c.short = max(c.short-millis, 0)
}

// keptBy returns the bytes that were discarded since a hold began. It returns at least 1 if the hold delays the
// collection of older garbage.
func (c *collector) keptBy(h *SlowHold) int64 {
	if h.hold.at >= c.current || !c.pending && !c.strays && c.garbage <= 0 {
		return 0
	}
	return max(c.discarded-h.discarded, 1)
}
