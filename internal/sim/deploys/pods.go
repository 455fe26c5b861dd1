package deploys

import (
	"fmt"
	"slices"

	"veche/internal/rules/founding/diskless"
	"veche/internal/rules/founding/roster"
)

// newPod creates a pod with the first name that is free, as a StatefulSet does.
func (w *world) newPod() *roster.Pod {
	p := &roster.Pod{Marked: w.labelled, Machine: fmt.Sprint("m", w.rand.IntN(w.machines))}
	p.Template = oneOf(w, "v1", "v1", "v2")
	for k := 0; p.Name == "" || slices.ContainsFunc(w.pods, func(o *roster.Pod) bool { return o.Name == p.Name }); k++ {
		p.Name = fmt.Sprint("app-", k)
	}
	p.UID = fmt.Sprint("u", len(w.all))
	w.pods = append(w.pods, p)
	return p
}

func (w *world) deletePod(p *roster.Pod) {
	w.pods = slices.DeleteFunc(w.pods, func(other *roster.Pod) bool { return other == p })
}

// episode is a careful deploy, or a loss that only a witness can mend, or some deploys and restarts in a storm.
func (w *world) episode() {
	switch kind := w.rand.IntN(8); {
	case kind == 0:
		what := "careful deploy"
		if w.oneIn(3) {
			what, w.slowStart = "deploy on slow disks", second+w.upTo(second)
		}
		w.checkLasts(what, func() { w.roll(false, true, w.checkDeployed) })
		w.slowStart = 0
	case kind == 1:
		w.losePartner()
	case kind < 4:
		w.strand()
	default:
		w.setClimate(oneOf(w, calm, storm, storm, storm))
		for range 1 + w.rand.IntN(3) {
			some := w.shuffled()[:oneOf(w, len(w.wanted), 1+w.rand.IntN(len(w.wanted)))]
			oneOf(w, w.rashDeploy, func() { w.restart(some) }, func() {})()
			w.wait(w.faultTime())
		}
		w.checkRecovery()
	}
}

// checkDeployed waits for the probe of a deploy, which must pass because the candidate is ready.
func (w *world) checkDeployed(c *candidate) {
	var why string
	w.await(2*killAfter, func() bool {
		c.step(func(now diskless.Time) { why, _ = c.rules.Deployed(now) })
		return why != ""
	})
	if !c.ready() {
		w.failf("%s lets the deploy go on, since %s", c, why)
	}
}

// restart kills some candidates, and starts them again in their pods. After a reboot, those have new addresses.
func (w *world) restart(old []*candidate) {
	reboots := w.oneIn(2)
	w.note("restart in place", old, w.now)
	for _, c := range old {
		w.stop(c, true)
		c.pod.Restarted, c.pod.Leaving = true, false
		w.pods = append(w.pods, c.pod)
	}
	for _, c := range old {
		w.wait(10*millisecond + w.upTo(oneOf(w, 0, 3*second)))
		addr := c.addr
		if reboots {
			addr = w.free()
		}
		w.startIn(c.pod, addr)
	}
}

// losePartner kills one of two voters, while the other one learns nothing of its first write. The cluster must last.
func (w *world) losePartner() {
	w.checkLasts("voter lost", func() {
		w.wait(3 * second)
		r := w.record.Roster
		if len(r.Voters) != 2 || r.Next != nil || slices.Min(w.timeouts) < 12_000 {
			return // a founder could be first
		}
		w.count("partner lost")
		k := w.rand.IntN(2)
		w.at(r.Voters[1-k].Addr).access.lost = w.now + oneOf(w, 0, 3*second)
		w.stop(w.at(r.Voters[k].Addr), true)
		w.wait(15 * second)
		w.start(w.free())
	})
}

// strand keeps all candidates from writing the witness for good, and starts further ones. Those must get a master.
func (w *world) strand() {
	w.wait(max(0, w.lateUntil-w.now))
	old, cluster, forever := w.shuffled(), w.cluster, w.now+1000*second
	w.note("stranded", old, forever)
	cut := !w.oneIn(3)
	if cut {
		w.split(forever, []side{west}, []side{east})
	}
	if cut && len(old) > 1 && w.oneIn(2) { // the candidate in that pod looks for evidence among the new ones
		w.restart(old[:1])
		old = old[1:]
	}
	for _, c := range old {
		if c.access.refused = forever; cut {
			c.access.cut = forever
		}
		if w.hazard == forcedDeletions {
			w.count("name of a running pod reused")
			w.deletePod(c.pod)
		}
	}
	w.wait(w.upTo(oneOf(w, 0, 3*second, 20*second)))
	rivalry := w.upTo(40 * second)
	if w.oneIn(2) {
		w.tamper(w.now + rivalry)
	}
	w.add(len(old), func(*candidate) {})
	bound := w.timeoutMax() + 2*w.ttl + 15*second
	if w.hazard == rivals {
		bound += rivalry + rivalDuration
	}
	if !w.await(bound, func() bool { return w.cluster != cluster }) {
		w.failf("the candidates that can write the witness have no master:%s", w.states())
	}
	w.wait(w.upTo(5 * second))
	for _, c := range old {
		w.stop(c, true)
	}
	w.checkRecovery()
}
