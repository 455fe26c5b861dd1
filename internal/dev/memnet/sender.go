package memnet

import (
	"slices"
	"time"
)

// sender is the part of a conn that a kernel would have for what is written.
type sender struct {
	out     []packet // not acknowledged yet
	bytes   int      // in out
	arrived int      // how many of out
	timer   *time.Timer
	lost    backoff

	silence  time.Duration // for how long a packet may stay in out; 0 for ever
	timedOut bool          // one has stayed longer
	stalled  bool          // a write waits for room
	shut     bool          // the end has been sent
	reset    bool          // data have arrived at a closed socket
}

// A packet is one write.
type packet struct {
	data []byte    // nil for the end
	sent time.Time // zero while its process is paused
}

func (c *conn) room() int { return max(windowBytes-c.bytes-c.peer.unread, 0) }

func (c *conn) send(data []byte) {
	c.out, c.bytes = append(c.out, packet{data: data}), c.bytes+len(data)
	c.transmit()
}

func (c *conn) shutDown() {
	if !c.shut {
		c.shut = true
		c.send(nil)
	}
}

// dropHeld forgets the data that were written during a pause.
func (c *conn) dropHeld() {
	c.out = slices.DeleteFunc(c.out, func(p packet) bool { return p.sent.IsZero() && p.data != nil })
}

// transmit does what is due, and sets the timer for what is not.
func (c *conn) transmit() {
	for k := len(c.out) - 1; k >= 0 && c.out[k].sent.IsZero() && !c.owner.paused; k-- {
		c.out[k].sent = time.Now()
	}
	wait := c.backOff()
	if wait == 0 {
		wait = c.deliver()
	}
	if !c.net.link(c.peer.at.Addr(), c.at.Addr()).Cut {
		c.acknowledge()
	}
	if len(c.out) > 0 && c.silence > 0 && !c.timedOut && !c.out[0].sent.IsZero() {
		left := c.silence - time.Since(c.out[0].sent)
		if left <= 0 {
			c.timedOut, c.shut, c.out = true, true, c.out[:c.arrived]
			c.changed.Broadcast()
			c.send(nil) // for the reset that the other side would get when the link has healed
			return
		}
		if wait == 0 || left < wait {
			wait = left
		}
	}
	switch {
	case c.closed && len(c.out) == 0:
		delete(c.net.conns, c)
	case wait > 0 && c.timer != nil:
		c.timer.Reset(wait)
	case wait > 0:
		c.timer = time.AfterFunc(wait, func() {
			c.net.mu.Lock()
			defer c.net.mu.Unlock()
			c.transmit()
		})
	}
}

// deliver passes on the packets that have crossed the link. It returns when the next one will have, or 0.
func (c *conn) deliver() time.Duration {
	to, link := c.peer, c.net.link(c.at.Addr(), c.peer.at.Addr())
	for _, p := range c.out[c.arrived:] {
		switch left := latency + link.Delay - time.Since(p.sent); {
		case p.sent.IsZero(), link.Cut, link.BytesMax > 0 && len(p.data) > link.BytesMax:
			return 0
		case left > 0:
			return left
		case p.data == nil:
			to.ended = true
		case link.Resets != nil && !c.at.udp && !c.aborted && link.Resets(p.data):
			c.aborted, to.aborted = true, true
			c.changed.Broadcast()
		case !to.closed:
			to.in, to.unread = append(to.in, p.data), to.unread+len(p.data)
		}
		c.arrived++
		to.changed.Broadcast()
	}
	return 0
}

// acknowledge forgets the packets that have arrived.
func (c *conn) acknowledge() {
	for ; c.arrived > 0; c.arrived-- {
		c.bytes, c.out = c.bytes-len(c.out[0].data), c.out[1:]
		c.reset = c.peer.closed && !c.peer.owner.paused
		c.peer.openWindow()
	}
}
