package ephemeral

import (
	"math/rand/v2"
	"time"
)

// All candidates notice the loss of a leader at once. Hundreds of them would then keep the voters busy with
// handshakes, just when these must elect a leader and renew the master's lease. So those that do not vote take their time.

// countCrowd returns how many candidates there are, or 0 if they are few or this one has a seat. The caller holds mu.
func (n *Node) countCrowd() int {
	if n.seat.taken != nil || n.rules.Crowd() <= crowdSize {
		return 0
	}
	return n.rules.Crowd()
}

// spread lengthens a pause, so that a crowd repeats something about as often as crowdSize candidates would.
func (n *Node) spread(pause time.Duration) time.Duration {
	longest := pause * time.Duration(n.crowd.Load()) / crowdSize
	return max(pause, longest-rand.N(1+longest/3))
}

// stagger returns how long to wait before new connections are made.
func (n *Node) stagger() time.Duration { return rand.N(1 + time.Duration(n.crowd.Load())*staggerEach) }
