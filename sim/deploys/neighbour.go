package deploys

import (
	"veche/internal/rules/founding/diskless"
)

// addNeighbour starts another deployment with the same settings and its own DNS. It may have one replica.
func (w *world) addNeighbour() {
	n := newWorld(w.site)
	if n.setup = w.setup; w.oneIn(3) {
		w.count("lone neighbour")
		n.size, n.cfg.Expect = 1, 1
	}
	w.neighbour = n
	n.add(n.size, func(*candidate) {})
}

// trade replaces candidates of both deployments at once. The new ones get the addresses that the other deployment has
// just had, and still lists. A deployment that keeps a majority must keep its cluster.
func (w *world) trade() {
	w.neighbour.checkRecovery()
	w.wait(max(w.lateUntil, w.neighbour.lateUntil, w.now) + aftermath - w.now)
	var freed [2][]string
	var plans [2]int
	for k, d := range w.deployments {
		plans[k] = d.plans
		for _, c := range d.shuffled()[:oneOf(w, 1, d.size/2, d.size/2, 1+w.rand.IntN(d.size))] {
			if c.linger = 0; len(freed[k]) < d.size/2 { // otherwise the two listings could be equal for longer than the delay
				c.linger = oneOf(w, 0, 30*second)
			}
			d.stop(c, true)
			freed[k] = append(freed[k], c.addr)
		}
	}
	w.wait(10*millisecond + w.upTo(second))
	for k, d := range w.deployments {
		for _, addr := range freed[1-k][:min(len(freed[0]), len(freed[1]))] {
			w.count("address traded")
			d.start(addr)
		}
	}
	for k, d := range w.deployments {
		d.add(max(0, len(freed[k])-len(freed[1-k])), func(*candidate) {})
	}
	w.wait(30 * second)
	for k, d := range w.deployments {
		if d.checkRecovery(); d.plans != plans[k] && len(freed[k]) <= d.size/2 {
			w.failf("a cluster has begun again after a minority has traded its addresses")
		}
	}
}

// tradeInTurns moves the neighbour to addresses that this deployment has left, and goes on listing. Then a candidate
// starts at the address that the neighbour has left last. Only a cache of the neighbour still lists that one.
func (w *world) tradeInTurns() {
	other := w.neighbour
	other.checkRecovery()
	w.wait(max(0, other.lateUntil+aftermath-w.now))
	w.checkLasts("traded in turns", func() {
		left, last := w.add(len(other.wanted), w.checkReady), ""
		for k, old := range other.shuffled() {
			w.stopFor(left[k], 20*killAfter)
			other.checkReady(other.start(left[k].addr))
			other.stopFor(old, 0)
			last = old.addr
		}
		c := w.start(last)
		w.checkReady(c)
		w.stopFor(c, 0)
		for _, c := range left {
			c.linger = w.now - c.ended
		}
		w.wait(fromMillis(w.cfg.Delay))
	})
}

// stopFor ends a candidate in good order, and lets DNS list it for some more time.
func (w *world) stopFor(c *candidate, linger Time) {
	c.linger = linger
	w.stop(c, false)
	w.await(2*killAfter, func() bool { return c.ended != 0 })
	w.wait(10 * millisecond)
}

// checkOwner checks that a candidate uses no cluster of the other deployment, and that its cluster has no member there.
func (c *candidate) checkOwner(v *diskless.View) {
	w := c.w
	if v.Term == 0 {
		return
	}
	if owner := w.owners[v.Cluster]; owner != nil && owner != w {
		w.failf("%s uses a cluster of the other deployment", c)
	}
	w.owners[v.Cluster] = w
	for _, m := range v.Config.Members {
		if other := w.at(m.PeerAddr); other != nil && other.w != w &&
			other.rules.Status(other.millis()).ID == diskless.CandidateID(m.ID) {
			w.failf("the cluster of %s has added %s of the other deployment", c, other)
		}
	}
}
