package sim

import (
	"iter"
	"slices"

	"veche/internal/consensus/replica"
	"veche/raft"
)

// part is what the operator intends a node to do.
type part uint8

const (
	partIn      part = iota // its process should run
	partUnused              // it never existed
	partLost                // its name is recorded with a disk that is lost, so it stays off
	partGone                // it stopped because it was removed
	partForeign             // it belongs to an abandoned cluster, and runs by mistake
)

// in reports whether a node's process should run.
func (w *World) in(i int) bool { return w.nodes[i].part == partIn }

// pick returns a random node whose process should run.
func (w *World) pick(r *Rand) int {
	k := 0
	for i := range w.nodes {
		if w.in(i) {
			k++
		}
	}
	k = r.Intn(k)
	for i := range w.nodes {
		if w.in(i) {
			if k == 0 {
				return i
			}
			k--
		}
	}
	return 0
}

// settled returns the latest committed configuration.
func (w *World) settled() *raft.Configuration {
	return w.witness.configs[len(w.witness.configs)-1].config
}

// member reports whether a node is a member by the latest committed configuration.
func (w *World) member(i int) bool {
	_, ok := w.settled().Member(w.nodes[i].id)
	return ok
}

// wasMember reports whether a server was removed, or is in the configuration that it knows.
func (w *World) wasMember(i int) bool {
	id := w.nodes[i].id
	_, ok := w.witness.disk[i].config().config.Member(id)
	return ok || slices.Contains(w.settled().Removed, id) || slices.Contains(w.witness.removed, id)
}

// changeRandomly asks the leader for a random change of the membership, and reports whether
// it could.
func (w *World) changeRandomly(c Class, r *Rand) bool {
	l := w.leader()
	if l < 0 || w.nodes[l].paused {
		return false
	}
	var changes []raft.Change
	many := 1
	if c == FaultJoint {
		many = 2 + r.Intn(3)
	}
	for range many {
		changes = append(changes, w.drawChanges(c, l, r)...)
	}
	if len(changes) == 0 || !w.survives(changes) {
		return false
	}
	w.change(l, changes)
	return true
}

// drawChanges returns random changes of a class.
func (w *World) drawChanges(c Class, leader int, r *Rand) []raft.Change {
	now := w.settled()
	one := func(kind raft.ChangeKind, ids []raft.NodeID) []raft.Change {
		if len(ids) == 0 {
			return nil
		}
		return []raft.Change{{Kind: kind, Member: raft.Member{ID: ids[r.Intn(len(ids))]}, Force: r.Chance(1, 3)}}
	}
	switch c {
	case FaultAddLearner:
		return w.newcomer(raft.ChangeAddLearner, r)
	case FaultAddVoter:
		return w.newcomer(raft.ChangeAddVoter, r)
	case FaultPromote:
		return one(raft.ChangePromote, now.Learners)
	case FaultDemote:
		return one(raft.ChangeDemote, now.Voters)
	case FaultRemove:
		return one(raft.ChangeRemove, slices.Concat(now.Voters, now.Learners))
	case FaultRemoveLeader:
		return one(raft.ChangeRemove, []raft.NodeID{w.nodes[leader].id})
	case FaultReplace:
		in := one(raft.ChangePromote, now.Learners)
		if in == nil {
			in = w.newcomer(raft.ChangeAddVoter, r)
		}
		return append(in, one(raft.ChangeRemove, now.Voters)...)
	}
	return w.drawChanges([...]Class{FaultAddLearner, FaultAddVoter, FaultPromote, FaultDemote, FaultRemove}[r.Intn(5)], leader, r)
}

// newcomer starts a new server and returns the change that adds it, or none if there is no
// room for one.
func (w *World) newcomer(kind raft.ChangeKind, r *Rand) []raft.Change {
	if len(w.settled().Members) >= membersMax {
		return nil
	}
	for i := range w.nodes {
		n := &w.nodes[i]
		switch {
		case w.neverAdded(i): // try again to add it
		case n.part == partUnused || w.reuse(i):
			n.part, n.initial = partIn, w.settled().Clone()
			w.at(w.now+raft.Time(r.Between(0, int64(300*raft.Millisecond))), event{kind: evRestart, node: i, run: n.run})
		default:
			continue
		}
		n.asked = w.now
		return []raft.Change{{Kind: kind, Force: r.Chance(1, 3),
			Member: raft.Member{ID: n.id, Name: name(i), PeerAddr: name(i) + ":2380"}}}
	}
	return nil
}

// reuse prepares a machine for another server if its last one has stopped for good and is
// in no configuration any more.
func (w *World) reuse(i int) bool {
	n := &w.nodes[i]
	if w.in(i) || n.up || w.named(i) {
		return false
	}
	*n = node{id: n.id + nodesMax, run: n.run + 1, rand: n.rand, wear: n.wear, planned: raft.Never, syncMin: n.syncMin, syncMax: n.syncMax}
	n.disk = newDisk(w, i)
	w.witness.replaced(i)
	w.fault(name(i) + " is a new machine, for the server " + num(uint64(n.id)))
	return true
}

// neverAdded reports whether the change that should have added a newcomer has failed.
func (w *World) neverAdded(i int) bool {
	return w.in(i) && int(w.nodes[i].id) > w.opt.Nodes && w.now-w.nodes[i].asked > raft.Time(raft.Second) &&
		w.witness.disk[i].hard.Standing.Blank() && !slices.Contains(w.settled().Removed, w.nodes[i].id) && !w.named(i)
}

// named reports whether the server is in a configuration that a next leader may use.
func (w *World) named(i int) bool {
	for c := range w.inForce() {
		if _, ok := c.Member(w.nodes[i].id); ok {
			return true
		}
	}
	return false
}

// inForce returns the configurations that a next leader may use.
func (w *World) inForce() iter.Seq[*raft.Configuration] {
	return func(yield func(*raft.Configuration) bool) {
		from := w.witness.configs[len(w.witness.configs)-1].at
		if !yield(w.settled()) {
			return
		}
		for i := range w.nodes {
			if w.witness.foreign[i] {
				continue
			}
			for _, m := range [2]*image{&w.witness.mem[i], &w.witness.disk[i]} {
				for _, c := range m.configs {
					if c.at >= from && !yield(c.config) {
						return
					}
				}
			}
		}
	}
}

// change asks a node's core to change the configuration.
func (w *World) change(i int, changes []raft.Change) {
	text := name(i) + " is asked to"
	for k := range changes {
		if k > 0 {
			text += " and"
		}
		text += " " + changeNames[changes[k].Kind] + " " + Server(changes[k].Member.ID)
	}
	w.fault(text)
	w.askedAt = w.now
	r := &replica.Request{Waiter: &changeWaiter{w, i, changes}}
	w.nodes[i].loop.Change(group, r, changes)
	w.planTurn(i)
}

var changeNames = [...]string{raft.ChangeAddLearner: "add learner", raft.ChangeAddVoter: "add voter", raft.ChangePromote: "promote",
	raft.ChangeDemote: "demote", raft.ChangeRemove: "remove", raft.ChangeUpdate: "update"}

type changeWaiter struct {
	world   *World
	node    int
	changes []raft.Change
}

// Done checks that a change that is reported as done is done.
func (a *changeWaiter) Done(res replica.Result) {
	w := a.world
	if res.Err != nil {
		w.record(&Record{Kind: RecordNote, Node: raft.NodeID(a.node + 1), Err: res.Err,
			Note: name(a.node) + " does not change the members: " + res.Err.Error()})
		return
	}
	w.changed++
	w.record(&Record{Kind: RecordNote, Node: raft.NodeID(a.node + 1), Index: res.Index, A: 1,
		Note: name(a.node) + " has changed the members, as entry " + num(uint64(res.Index))})
	w.witness.must(w.witness.matches(res.Index, a.changes), ChangeIsTrue, func() string {
		return name(a.node) + " reports a change as done at entry " + num(uint64(res.Index)) + ", but " + describeConfig(w.settled()) + " is in force"
	})
}

// matches reports whether the configuration committed at i is the result of the changes.
func (w *witness) matches(i raft.Index, changes []raft.Change) bool {
	if i > w.commit() {
		return false
	}
	k := len(w.configs) - 1
	for w.configs[k].at > i {
		k--
	}
	c := w.configs[k].config
	for _, x := range changes {
		votes, learns := slices.Contains(c.Voters, x.Member.ID), slices.Contains(c.Learners, x.Member.ID)
		switch x.Kind {
		case raft.ChangeAddVoter:
			votes = votes || learns // a learner until it has caught up
		case raft.ChangePromote:
			votes = votes && !learns
		case raft.ChangeAddLearner, raft.ChangeDemote:
			votes = learns && !votes
		case raft.ChangeRemove:
			votes = !votes && !learns && slices.Contains(c.Removed, x.Member.ID)
		}
		if !votes && lastChange(changes, x.Member.ID) == x.Kind {
			return false
		}
	}
	return len(c.Outgoing) == 0
}

// lastChange returns the last change of a member among several.
func lastChange(changes []raft.Change, id raft.NodeID) (kind raft.ChangeKind) {
	for _, x := range changes {
		if x.Member.ID == id {
			kind = x.Kind
		}
	}
	return kind
}

// survives reports whether the cluster survives the changes: in the resulting
// configuration, and on the way there, majorities have disks that remember.
func (w *World) survives(changes []raft.Change) bool {
	next, err := w.settled().With(changes)
	if err != nil {
		return true // the leader will refuse it
	}
	return w.hasMajorities(&next, 0) && w.survivesWithout(0)
}

// survivesWithout reports whether the cluster could go on if some more nodes were lost: every
// configuration that a next leader may use has its majorities.
func (w *World) survivesWithout(lost nodeSet) bool {
	for c := range w.inForce() {
		if !w.hasMajorities(c, lost) {
			return false
		}
	}
	return true
}

// hasMajorities reports whether majorities of a configuration may vote: a newcomer may not before
// it is admitted, and that takes a majority.
func (w *World) hasMajorities(c *raft.Configuration, lost nodeSet) bool {
	return agreed(c, func(id raft.NodeID) bool {
		i := slot(id)
		return w.nodes[i].id == id && w.in(i) && !w.nodes[i].faults.rotten && w.witness.disk[i].last() >= w.nodes[i].forgot && !w.witness.damaged[i] && !lost.has(i) &&
			w.witness.belongs(i)
	})
}

// loseDisk replaces a node's disk by an empty one, unless the other nodes need it. The node
// restarts under its old name, is refused, and stays off.
func (w *World) loseDisk(i int, down raft.Duration) bool {
	if !w.in(i) || !w.survivesWithout(1<<i) || !w.member(i) || w.now-w.askedAt < raft.Time(raft.Second) {
		return false
	}
	w.Wipe(i)
	w.planRestart(i, down)
	return true
}

// delayFounders lets some founders start later than the others.
func (w *World) delayFounders(r *Rand) {
	for i := range w.opt.Nodes {
		if r.Chance(1, 2) {
			w.nodes[i].run++ // cancels the planned start
			w.at(raft.Time(r.LogBetween(int64(50*raft.Millisecond), int64(foundingMax))), event{kind: evRestart, node: i, run: w.nodes[i].run})
		}
	}
}

// loseFounder replaces a founder's disk by an empty one while the cluster is founded or
// soon after, unless the other founders need it then.
func (w *World) loseFounder(i int, down raft.Duration) bool {
	for k := range w.opt.Nodes {
		if w.witness.mem[k].hard.Standing == raft.Admitted {
			return w.loseDisk(i, down)
		}
	}
	w.Wipe(i)
	w.planRestart(i, down)
	return true
}

// leave ends the process of a server that must stop for good: it was removed, or its name
// is recorded with another disk.
func (w *World) leave(i int, p part) {
	w.fault(name(i) + " stops for good")
	w.Crash(i)
	w.nodes[i].part = p
}
