package sim

import (
	"slices"

	"veche/raft"
)

// When the disks of a majority are lost for good, the others decide nothing any more: their
// data stay, nothing is invented, and no second cluster begins. An operator may make a new
// cluster of the survivor with the most complete log; what it lacks is lost, and the old
// cluster's other members are foreign to it from then on.

// ruinRest is how many strikes it takes on average to lose the majority, since little
// happens in a seed afterwards.
const ruinRest = 6

// recoveredTerms is how far a recovered cluster's terms begin above the survivor's, as with
// veche recover: above all that the lost majority may have used.
const recoveredTerms = 100_000_000

// stillTime is how long a cluster without a majority is observed in the end: some election
// timeouts.
const stillTime = 2 * raft.Second

// loseMajority replaces the disks of so many members by empty ones that the others can
// never elect a leader.
func (w *World) loseMajority(down raft.Duration, r *Rand) bool {
	if w.ruined || !r.Chance(1, ruinRest) || w.now < raft.Time(w.opt.Run)/3 || w.leader() < 0 || !w.survivesWithout(0) {
		return false
	}
	lost, left := nodeSet(0), 0
	for i := range w.nodes {
		if w.in(i) && w.witness.belongs(i) {
			left++
		}
	}
	for w.mayDecide(lost) {
		i := w.pick(r)
		if !lost.has(i) && w.witness.belongs(i) {
			lost, left = lost|1<<i, left-1
		}
	}
	founders := all(w.opt.Nodes)
	for i := range w.opt.Nodes {
		if int(w.nodes[i].id) != i+1 || w.witness.disk[i].hard.Standing.Blank() {
			founders &^= 1 << i
		}
	}
	if left == 0 || founders&^lost == 0 {
		return false // founders on empty disks that do not hear the others found a cluster
	}
	w.fault("the disks of " + w.names(lost) + " are lost for good, and with them the majority")
	for i := range w.nodes {
		if lost.has(i) {
			w.Wipe(i)
			w.planRestart(i, down)
		}
	}
	w.ruined = true
	return true
}

// mayDecide reports whether a leader could be elected if these disks were lost, by any
// configuration that a member may regard as the latest: by a majority, or by all members if
// their disks are damaged.
func (w *World) mayDecide(lost nodeSet) bool {
	for i := range w.nodes {
		if !w.in(i) || lost.has(i) {
			continue
		}
		for _, m := range [2]*image{&w.witness.mem[i], &w.witness.disk[i]} {
			from := m.configAt(min(m.last(), w.witness.commit())).at
			for _, c := range m.configs {
				if c.at >= from && (w.hasMajorities(c.config, lost) || w.allRemember(c.config, lost)) {
					return true
				}
			}
		}
	}
	return false
}

// mustDecide reports whether a leader has to be elected once all servers run. If damaged
// disks are needed for it, none may have lost so much that it waits for a server that was
// removed since. Nor may the most complete log be one that names no other member: it cannot
// tell whom its lost entries have added, so it waits for an operator.
func (w *World) mustDecide() bool {
	if w.survivesWithout(0) {
		return true
	}
	best := -1
	for i := range w.nodes {
		if !w.in(i) || !w.member(i) {
			continue
		}
		if !w.allRemember(w.witness.disk[i].config().config, 0) {
			return false
		}
		if best < 0 || w.witness.disk[i].ahead(&w.witness.disk[best]) {
			best = i
		}
	}
	if best >= 0 && w.witness.damaged[best] && len(w.witness.disk[best].config().config.Members) == 1 {
		return false
	}
	return w.allRemember(w.settled(), 0)
}

// allRemember reports whether every member of a configuration has a disk that still knows its
// votes.
func (w *World) allRemember(c *raft.Configuration, lost nodeSet) bool {
	return !slices.ContainsFunc(c.Members, func(m raft.Member) bool {
		i := slot(m.ID)
		return w.nodes[i].id != m.ID || !w.in(i) || lost.has(i) || w.witness.disk[i].hard.Standing.Blank()
	})
}

// checkNoProgress checks a cluster whose majority is lost: with all servers up nothing more is
// committed, there is no leader, and every survivor keeps its data.
func (w *World) checkNoProgress() {
	was := w.witness.commit()
	if !w.RunUntil(w.now + raft.Time(stillTime)) {
		return
	}
	w.witness.must(w.leader() < 0 && w.witness.commit() == was || w.mayDecide(0), RuinIsStill, func() string {
		return "a majority is lost, and " + num(uint64(was)) + " entries were committed; now " + w.picture()
	})
	w.audit()
}

// recoverSurvivor makes a new cluster of the survivor with the most complete log. All
// servers are stopped for it; those with data of the old cluster restart by mistake.
func (w *World) recoverSurvivor(r *Rand) bool {
	if !w.ruined {
		return false
	}
	best := -1
	for i := range w.nodes {
		m := &w.witness.disk[i]
		if !w.in(i) || m.hard.Standing != raft.Admitted || w.witness.damaged[i] || w.nodes[i].faults.rotten {
			continue
		}
		if _, member := m.config().config.Member(w.nodes[i].id); !member {
			continue
		}
		if best < 0 || m.ahead(&w.witness.disk[best]) {
			best = i
		}
	}
	if best < 0 {
		return false
	}
	w.disarm()
	for i := range w.nodes {
		w.nodes[i].kept, w.nodes[i].lies, w.nodes[i].forgot = nil, false, 0
		w.Crash(i)
		w.room(i)
		w.nodes[i].faults.fails = 0
		if w.in(i) && i != best {
			w.planRestart(i, raft.Duration(r.LogBetween(int64(20*raft.Millisecond), int64(5*raft.Second))))
		}
	}
	if err := w.recoverDisk(best, w.calendar.termsAhead(w.witness.disk[best].hard.Term)); err != nil {
		w.witness.must(false, DiskRemembers, func() string { return name(best) + " cannot be recovered: " + err.Error() })
		return true
	}
	w.forgets(w.witness.recovered(best))
	for i := range w.nodes {
		if w.in(i) && w.witness.foreign[i] {
			w.nodes[i].part = partForeign
		}
	}
	w.ruined = false
	w.Start(best)
	return true
}

// forgets marks the operations that are lost with the entries behind agree. Clients do not
// wait for those under way, and begin with new keys.
func (w *World) forgets(agree raft.Index, lost []uint64) {
	for _, op := range lost {
		w.load.ops[op].Adrift = true
	}
	for _, o := range w.pendingOps() {
		o.Adrift = true
		w.end(o, OpUnknown)
	}
	w.load.acked, w.load.life = min(w.load.acked, agree), w.load.life+1
	w.forgetLeases()
	w.watchers = nil // servers that know nothing of it yet still have what is lost
}

// rotMajority changes bits on the disks of many members at once. As long as all members run
// they continue with the most complete log that is left.
func (w *World) rotMajority(down raft.Duration, r *Rand) bool {
	if w.ruined || !r.Chance(1, 3) || w.leader() < 0 || !w.survivesWithout(0) || w.now-w.askedAt < raft.Time(raft.Second) {
		return false
	}
	n := 0
	for i := range w.nodes {
		if w.in(i) && w.member(i) && r.Chance(3, 4) && w.flip(i, r, down) {
			n++
		}
	}
	return n > 0
}

// recoverDisk does to a survivor's disk what veche recover does: a new directory has its log,
// followed by a configuration with this server alone.
func (w *World) recoverDisk(i int, terms raft.Term) error {
	n := &w.nodes[i]
	n.opening = true
	defer func() { n.opening = false }()
	old, err := openLog(w, i)
	if err != nil {
		return err
	}
	w.cameUp(i, old.Restored(group))
	m := &w.witness.disk[i]
	write := raft.Write{}
	n.dir += "+"
	err = old.Rewrite(n.dir, w.identity(i), w.logOptions(i), func(_ raft.GroupID, d *raft.Restored, made raft.Incarnation) raft.Write {
		known := m.config().config
		self, _ := known.Member(n.id)
		self.Incarnation = made
		hard, alone := raft.FoundAlone(self, d.Hard.Term+terms, d.Skips(known.Skipped))
		alone.Floor = known.Floor
		write = raft.Write{Seq: 1, HardChanged: true, Hard: hard, Entries: []raft.Entry{
			{Index: m.last() + 1, Term: hard.Term, Kind: raft.EntryConfig, Data: raft.AppendConfiguration(nil, &alone)}}}
		return write
	})
	if err != nil {
		return err
	}
	w.witness.cluster = write.Hard.Cluster // the others stay in the old one
	w.witness.wrote(i, &write, 0)
	w.witness.synced(i, 1)
	w.fault(name(i) + " is made a cluster of its own, with the " + count(uint64(m.last()-1), "entry", "entries") + " of its log")
	return old.Close()
}
