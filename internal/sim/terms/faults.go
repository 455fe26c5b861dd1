package terms

import "veche/internal/rules/election"

// fault injects one fault at a random machine, and plans the next.
func (w *world) fault() {
	if w.over {
		return
	}
	if w.at(w.now+w.upTo(80), w.fault); w.calm {
		return
	}
	m := w.rand.IntN(len(w.apps))
	a := w.apps[m]
	s := a.link.steward
	if a.dead {
		w.apps[m] = w.startApp(m)
		return
	}
	switch w.rand.IntN(14) {
	case 0:
		a.until = w.now + w.upTo(150)
	case 1:
		s.until = w.now + w.upTo(150)
	case 2, 3:
		s.cutOff = w.now + w.upTo(200)
	case 4:
		a.dead = true
		if w.chance(2) {
			s.run(w.now+w.delay(), func() { s.rules.Died(); s.step() })
		}
		s.read((*election.Steward).Close)
	case 5:
		s.die()
	case 6:
		a.dead = true
		s.end()
	case 7:
		a.run(w.now, func() { a.link.lose() })
	case 8:
		w.service.fault()
	case 9:
		s.run(w.now, func() { s.rules.SetFit(false); s.step() })
		s.run(max(w.now, s.until)+1+w.upTo(50), func() { s.rules.SetFit(true); s.step() })
	case 10, 11:
		name := a.names[w.rand.IntN(len(a.names))]
		a.run(w.now, func() { a.toggle(name) })
		if w.chance(3) { // and back, while its watches lag
			s.watch.send(w.upTo(100), func() {})
			a.run(w.now+w.upTo(30), func() { a.toggle(name) })
		}
	default:
		a.run(w.now, func() {
			if len(a.jobs) > 0 {
				a.end(a.jobs[w.rand.IntN(len(a.jobs))].Held)
			}
		})
	}
}

// recoverAll ends the faults, starts the applications that have died, and waits until a cluster is mended.
func (w *world) recoverAll() {
	w.over, w.calm = true, true
	for m, a := range w.apps {
		if a.dead {
			w.apps[m] = w.startApp(m)
		}
	}
	c, onRaft := w.service.(*cluster)
	for limit := w.now + mendTTLs*w.cfg.TTL; onRaft && c.busy && w.err == nil; w.runUntil(w.now + w.cfg.TTL) {
		if w.now > limit {
			w.failf("the cluster cannot be mended")
		}
	}
}

// lastFault freezes one application for good, while its steward runs.
func (w *world) lastFault() { w.apps[w.rand.IntN(len(w.apps))].until = election.Never }
