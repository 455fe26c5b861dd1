package deploys

import (
	"fmt"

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

// stopAll checks that no candidate waits for a successor if all are stopped, although DNS goes on listing them.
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
