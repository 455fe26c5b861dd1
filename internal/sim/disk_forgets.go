package sim

import "veche/raft"

// A disk forgets what it has confirmed if an older copy of it is restored, or if it reports
// syncs that it never does and loses power. No protocol can compensate for that while the
// servers that remember are silent. So a seed lets a disk forget only what the other
// servers do not need: entries that a majority has besides it, and votes that no longer
// make a leader; and never a change of the members, or it might elect itself by an old
// majority. Then every promise still holds, and the server is repaired.

// restoreOldDisk restores an old copy of a server's disk. If there is no copy that may be
// restored, it makes one for the next time.
func (w *World) restoreOldDisk(i int, down raft.Duration) bool {
	n := &w.nodes[i]
	if n.kept != nil && !n.lies && w.mayForget(i) {
		w.putBack(i)
		if w.calendar.on && w.calendar.rand.Chance(1, 2) { // an image of the whole machine
			w.setClockBack(i)
		}
		n.kept = nil
		w.planRestart(i, down)
		return true
	}
	if n.up && w.witness.belongs(i) {
		w.copyDisk(i)
		n.lies = false
	}
	return false
}

// lieAboutSyncs lets a disk confirm syncs from now on without doing them.
func (w *World) lieAboutSyncs(i int) {
	if n := &w.nodes[i]; n.up && w.witness.belongs(i) {
		w.copyDisk(i)
		n.lies = true
	}
}

// loseUnsynced restores what a disk really has if it loses power now and has confirmed syncs
// that it did not do. It reports whether that was so.
func (w *World) loseUnsynced(i int) bool {
	n := &w.nodes[i]
	lies := n.lies
	if n.lies = false; !lies || !w.mayForget(i) {
		return false
	}
	w.storm.counts[FaultLyingDisk]++
	w.forget(i)
	n.kept = nil
	return true
}

// mayForget reports whether the cluster can do without what a disk holds and its copy does
// not.
func (w *World) mayForget(i int) bool {
	n, m := &w.nodes[i], &w.witness.disk[i]
	was := &n.kept.image
	if !w.in(i) || !w.member(i) || was.hard.Standing != m.hard.Standing || was.config().at != m.config().at || was.hard.Cluster != m.hard.Cluster || !w.survivesWithout(1<<i) {
		return false
	}
	for k := range w.nodes {
		if k == i || !w.in(k) {
			continue
		}
		h := &w.witness.mem[k].hard
		if w.witness.disk[k].hard.Term < m.hard.Term || h.Term == m.hard.Term && h.Vote == w.nodes[k].id && w.witness.leads[k] != h.Term {
			return false // it may need the forgotten vote
		}
	}
	for c := range w.inForce() {
		if !agreed(c, func(id raft.NodeID) bool {
			k := slot(id)
			got, ok := w.witness.disk[k].digestOf(m.last())
			return k != i && ok && got == m.prefix[m.last()] && !w.witness.damaged[k]
		}) {
			return false
		}
	}
	return true
}
