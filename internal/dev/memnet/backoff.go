package memnet

import "time"

// pauseMin and pauseMax bound the pause before a retransmission, as on Linux.
const pauseMin, pauseMax = 204 * time.Millisecond, 2 * time.Minute

// backoff is the state of a sender whose packets a Link with Loses has dropped. Like Linux, it sends a probe after
// one pause and times out after another. From then on the pause doubles.
type backoff struct {
	retryAt time.Time // zero if nothing is lost
	pause   time.Duration
	tries   int
}

// Backoff returns the pause between two retransmissions, and the round trip. It is for network.Stalled.
func (c *conn) Backoff() (pause, trip time.Duration) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.closed || c.timedOut || c.lost.tries < 2 {
		return 0, 0
	}
	return c.lost.pause, c.roundTrip()
}

func (c *conn) roundTrip() time.Duration {
	return 2*latency + c.net.link(c.at.Addr(), c.peer.at.Addr()).Delay + c.net.link(c.peer.at.Addr(), c.at.Addr()).Delay
}

// backOff returns how long the sender waits before it transmits again, or 0.
func (c *conn) backOff() time.Duration {
	b := &c.lost
	switch {
	case time.Now().Before(b.retryAt):
		return time.Until(b.retryAt)
	case len(c.out) == 0 || c.out[0].sent.IsZero() || !c.net.link(c.at.Addr(), c.peer.at.Addr()).Loses:
		*b = backoff{}
		return 0
	case b.retryAt.IsZero():
		b.pause = pauseMin + c.roundTrip()
	default:
		if b.tries++; b.tries > 1 {
			b.pause = min(2*b.pause, pauseMax)
		}
	}
	b.retryAt = time.Now().Add(b.pause)
	return b.pause
}
