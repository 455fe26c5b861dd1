package deploys

import (
	"fmt"
	"slices"

	"veche/internal/rules/founding/diskless"
)

// newPlace returns where a candidate starts. Some name no Place, like those of release 70d586e7.
func (w *world) newPlace() (p diskless.Place) {
	if w.oneIn(10) {
		return p
	}
	k := w.rand.IntN(w.machines)
	if p.Machine = fmt.Sprint("m", k); w.zones > 0 {
		p.Zone = fmt.Sprint("z", k%w.zones)
	}
	return p
}

// finale checks one way in which votes change hands, and then stops all candidates.
func (w *world) finale() {
	if w.discovery == byDNS {
		oneOf(w, w.quickDeploy, w.unlistedSwitch, w.spreading)()
	}
	w.stopAll()
}

// quickDeploy starts a new set, and stops the old one as soon as DNS shows a newcomer, without waiting for it to be ready.
func (w *world) quickDeploy() {
	w.checkLasts("quick deploy", func() {
		old, gap := w.shuffled(), oneOf(w, 0, 0, second)
		w.add(len(old), func(*candidate) {})
		var lag Time
		for _, c := range old {
			lag = max(lag, c.lag)
		}
		w.await(lag+2*second, func() bool { // or a newcomer has found the leader
			return slices.ContainsFunc(w.wanted[len(old):], func(c *candidate) bool { return c.status(c.millis()).Guest })
		})
		for _, c := range old {
			w.stop(c, false)
			w.wait(gap)
		}
	})
}

// unlistedSwitch has DNS drop all old candidates once the new ones are ready, and kills them after their voters must have stopped.
func (w *world) unlistedSwitch() {
	if w.cfg.Delay < 3000 {
		return // the slowest heartbeats leave no time for several changes
	}
	w.checkLasts("unlisted switch", func() {
		old := w.shuffled()
		w.add(len(old), w.checkReady)
		for _, c := range old {
			c.unlisted = w.now
		}
		w.wait(fromMillis(2*w.cfg.Delay) + second)
		for _, c := range old {
			w.stop(c, true)
		}
	})
}

// spreading adds spares. It checks that no two voters share a machine while a spare has one of its own, and that the votes then rest.
func (w *world) spreading() {
	w.checkLasts("spreading", func() {
		before := w.result["promoted"]
		w.add(4, w.checkReady)
		w.wait(5 * second)
		if !w.await(10*second, w.isSpread) {
			w.failf("the voters do not spread:%s", w.states())
		}
		w.wait(15 * second)
		moved := w.result["promoted"] - before
		if w.result["vote moved"] += moved; moved > 2*w.size {
			w.failf("%d votes have moved", moved)
		}
	})
}

func (w *world) isSpread() bool {
	machines, zones := map[diskless.Place]int{}, map[string]int{}
	view := w.views[w.cluster]
	for _, addr := range view.Voters() {
		if c := w.at(addr); c != nil && c.place.Machine != "" {
			machines[c.place]++
			zones[c.place.Zone]++
		}
	}
	for p, voters := range machines {
		better := func(c *candidate) bool {
			free := c.place.Machine != "" && machines[c.place] == 0 && !c.status(c.millis()).Shy
			return free && (c.place.Zone == p.Zone || zones[c.place.Zone] < zones[p.Zone])
		}
		if voters > 1 && slices.ContainsFunc(w.running, better) {
			return false
		}
	}
	return true
}

// stopAll checks that no candidate waits for a successor if all are stopped, although DNS goes on listing them.
func (w *world) stopAll() {
	w.await(killAfter, func() bool { // an address whose candidate has never reported looks like one that starts
		return w.discovery != byDNS || len(w.resolve(fromMillis(w.cfg.Delay)+second)) == len(w.running)
	})
	w.wait(max(0, w.lateUntil+aftermath-w.now)) // a spare that was just killed looks like a successor on a slow disk
	w.count("all stopped")
	for _, c := range w.shuffled() {
		c.linger = killAfter
		w.stop(c, false)
	}
	if !w.await(10*second, func() bool { return len(w.running) == 0 }) {
		w.failf("%v do not end, although all were stopped", w.running)
	}
}
