package deploys

import (
	"fmt"
	"slices"

	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
)

// placeOf returns where the candidate in a pod runs.
func (w *world) placeOf(pod *roster.Pod) diskless.Place {
	p := diskless.Place{Machine: pod.Machine}
	if w.zones > 0 {
		p.Zone = fmt.Sprint("z", int(pod.Machine[1]-'0')%w.zones)
	}
	return p
}

// finale may check one way in which votes change hands, and then stops all candidates.
func (w *world) finale() {
	if w.oneIn(2) {
		oneOf(w, w.quickDeploy, w.spreading)()
	}
	w.stopAll()
}

// quickDeploy starts a new set, and stops the old one as soon as a newcomer has found the leader.
// It does not wait until that one is ready.
func (w *world) quickDeploy() {
	w.checkLasts("quick deploy", func() {
		old, gap := w.shuffled(), oneOf(w, 0, 0, second)
		added := w.add(len(old), func(*candidate) {})
		w.await(2*second, func() bool {
			return slices.ContainsFunc(added, func(c *candidate) bool { return c.rules.Led(c.millis()) })
		})
		for _, c := range old {
			w.stop(c, false)
			w.wait(gap)
		}
	})
}

// spreading adds spares. It checks that no two voters share a machine while a spare has one of its own, and that the
// votes then rest.
func (w *world) spreading() {
	const spares, movesMax = 4, 6
	w.checkLasts("spreading", func() {
		before := w.result["promoted"]
		w.size += spares
		w.add(spares, w.checkDeployed)
		w.wait(5 * second)
		if !w.await(10*second, w.isSpread) {
			w.failf("the voters do not spread:%s", w.states())
		}
		w.wait(15 * second)
		moved := w.result["promoted"] - before
		if w.result["vote moved"] += moved; moved > movesMax {
			w.failf("%d votes have moved", moved)
		}
	})
}

func (w *world) isSpread() bool {
	machines, zones := map[diskless.Place]int{}, map[string]int{}
	view := w.views[w.cluster]
	for _, addr := range view.Voters() {
		if c := w.at(addr); c != nil {
			machines[c.place]++
			zones[c.place.Zone]++
		}
	}
	for p, voters := range machines {
		better := func(c *candidate) bool {
			free := machines[c.place] == 0 && !c.status(c.millis()).BackingOff && !c.pod.Restarted
			return free && (c.place.Zone == p.Zone || zones[c.place.Zone] < zones[p.Zone])
		}
		if voters > 1 && slices.ContainsFunc(w.running, better) {
			return false
		}
	}
	return true
}

// stopAll checks that no candidate waits for a successor if all are stopped.
func (w *world) stopAll() {
	w.wait(max(0, w.lateUntil+aftermath-w.now)) // a spare that was just killed looks like a successor on a slow disk
	w.count("all stopped")
	for _, c := range w.shuffled() {
		w.stop(c, false)
	}
	if !w.await(10*second, func() bool { return len(w.running) == 0 }) {
		w.failf("%v do not end, although all were stopped", w.running)
	}
}
