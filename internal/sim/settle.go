package sim

import (
	"slices"

	"veche/raft"
)

const (
	// settleMax is how long a cluster without faults may take to elect a leader, to commit
	// a write and to serve a read: some election timeouts, and the longest pause before a
	// request is sent again.
	settleMax = 8 * raft.Second

	// levelMax is how long the logs of all nodes may take to become equal after they last
	// grew, and levelWhole in all: a new member that receives one entry per round trip, as
	// in some seeds, is slow but not stuck.
	levelMax   = 8 * raft.Second
	levelWhole = 60 * raft.Second

	// snapshotRetry is the pause after a snapshot that could not be saved. A follower whose log
	// is full takes no entries meanwhile.
	snapshotRetry = 10 * raft.Second

	// quietMax is how long removed servers may take to learn that they were removed.
	quietMax = 3 * raft.Second

	// slowSync is the least duration of a write where disks are always slow.
	slowSync = 30 * raft.Millisecond

	// foreignTime is how long servers of an abandoned cluster run in the end: some election
	// timeouts.
	foreignTime = raft.Second
)

// settle is the liveness phase: the faults end, every server that should run is started,
// and within a bounded time there must be a leader, a write, a read, an end to every change
// of the membership, and equal logs. The logs are compared again after removed servers were
// started, since a leader may have written meanwhile.
func (w *World) settle() {
	w.storm.over, w.load.stopped = true, true
	w.calm()
	w.note("the faults are over; all servers start")
	w.startAll()
	for _, o := range w.pendingOps() {
		w.expire(o.ID)
	}
	if w.witness.broken != nil {
		return
	}
	if w.ruined = w.ruined || !w.mustDecide(); w.ruined && w.rand.Chance(2, 3) && w.recoverSurvivor(&w.rand) {
		w.storm.counts[FaultRecovery]++
		w.startAll()
	}
	if w.ruined {
		w.checkNoProgress()
		return
	}
	deadline := w.now + raft.Time(w.within(settleMax))
	if w.awaitsSnapshot() {
		deadline += raft.Time(snapshotRetry)
	}
	if w.trickles() && w.awaitsNewVoter() {
		deadline += raft.Time(levelWhole)
	}
	if !w.tryOperation(OpPut, deadline) || !w.tryOperation(OpGet, deadline) || !w.leasesEnd() || !w.removeLost() || !w.level() || !w.restartRemoved() || !w.level() {
		return
	}
	w.audit()
	w.sameState()
	w.watchersEnd()
	w.garbageEnds()
}

// within returns how long the cluster may take for something that usually takes at most
// that long: on disks that are always slow, a hundred writes more.
func (w *World) within(most raft.Duration) raft.Duration {
	if w.syncMin >= slowSync {
		most += 100 * w.syncMax
	}
	if w.timing.moves { // replayed heartbeats of a dead leader last longer, and so does each election
		most += 8 * timeoutLimit
	}
	return most
}

// awaitsSnapshot reports whether the leader's log is full, and the leader pauses after a snapshot
// that it could not save.
func (w *World) awaitsSnapshot() bool {
	l := w.leader()
	return l >= 0 && w.nodes[l].group.SnapshotFailed() && w.nodes[l].group.Core().Status().LogFull
}

// trickles reports whether a member that catches up may get only one entry per round trip.
func (w *World) trickles() bool { return w.appendBytes != 0 && w.inflight != 0 }

// isCurrent reports whether the log of a node is as long as what is committed.
func (w *World) isCurrent(i int) bool { return w.witness.mem[i].last() >= w.witness.commit() }

// awaitsNewVoter reports whether the majority of a configuration lacks committed entries. That is the price of
// forcing a change: nothing more is committed until a new voter has caught up.
func (w *World) awaitsNewVoter() bool {
	current := func(id raft.NodeID) bool {
		i := slices.IndexFunc(w.nodes, func(n node) bool { return n.id == id })
		return i >= 0 && w.isCurrent(i)
	}
	for c := range w.inForce() {
		if !c.Majority(current) {
			return true
		}
	}
	return false
}

func (w *World) startAll() {
	for i := range w.nodes {
		n := &w.nodes[i]
		if n.paused {
			w.resume(i)
		}
		if w.in(i) {
			w.Start(i)
		}
		if n.part == partForeign {
			w.Crash(i)
			n.run++ // cancels a planned restart
		}
	}
}

// removeLost is what the operator does in the end: members whose disks are lost are removed; new
// servers that were never added are stopped, and so are removed servers that no member can
// notify.
func (w *World) removeLost() bool {
	deadline := w.now + raft.Time(w.within(settleMax))
	for w.now <= deadline {
		left := 0
		for i := range w.nodes {
			n := &w.nodes[i]
			switch member := w.member(i); {
			case n.part == partLost && member:
				left++
				if l := w.leader(); l >= 0 {
					w.change(l, []raft.Change{{Kind: raft.ChangeRemove, Member: raft.Member{ID: n.id}, Force: true}})
				}
			case n.up && !member && !(slices.Contains(w.settled().Removed, n.id) && w.knowsMember(i)):
				w.leave(i, partGone)
			}
		}
		if left == 0 && len(w.settled().Outgoing) == 0 {
			return true
		}
		if !w.RunUntil(w.now + raft.Time(200*raft.Millisecond)) {
			return false
		}
	}
	w.witness.must(false, Liveness, func() string {
		return "the membership does not come to rest within " + Millis(raft.Time(w.within(settleMax))) + " after the last fault: " + describeConfig(w.settled()) + "; " + w.picture()
	})
	return false
}

// lostMember reports whether a member has lost its disk and must be removed.
func (w *World) lostMember() bool {
	for i := range w.nodes {
		if w.nodes[i].part == partLost && w.member(i) {
			return true
		}
	}
	return false
}

// knowsMember reports whether a voter that a server knows from its log, or from its
// configured members, is still a member: it contacts no others.
func (w *World) knowsMember(i int) bool {
	known := w.witness.mem[i].config().config
	if init := &w.nodes[i].initial; w.witness.mem[i].last() == 0 && len(init.Members) > 0 {
		known = init
	}
	for _, id := range slices.Concat(known.Voters, known.Outgoing) {
		if _, member := w.settled().Member(id); member && id != w.nodes[i].id {
			return true
		}
	}
	return false
}

// restartRemoved restarts removed servers, as an operator may by mistake. They must learn again that
// they were removed, and stop, and the term must not change. Servers of an abandoned
// cluster run for a while and must not disturb anything.
func (w *World) restartRemoved() bool {
	leader := w.leader()
	if leader < 0 {
		return true
	}
	term := w.witness.leads[leader]
	for i := range w.nodes {
		if w.witness.foreign[i] {
			w.Start(i)
		} else if n := &w.nodes[i]; n.part == partGone && slices.Contains(w.settled().Removed, n.id) && w.knowsMember(i) {
			n.part = partIn
			w.Start(i)
			if n.up && !w.knowsMember(i) {
				w.leave(i, partGone) // its disk had lost more since
			}
		}
	}
	foreign := w.now
	if slices.Contains(w.witness.foreign, true) {
		foreign += raft.Time(foreignTime)
	}
	for end := w.now + raft.Time(w.within(quietMax)); w.now < end; {
		if !w.RunUntil(w.now + raft.Time(50*raft.Millisecond)) {
			return false
		}
		running := false
		for i := range w.nodes {
			running = running || w.nodes[i].up && !w.member(i) && !w.witness.foreign[i] && w.knowsMember(i)
		}
		w.witness.must(w.leader() == leader && w.witness.leads[leader] == term, RemovedIsQuiet, func() string {
			return name(leader) + " led term " + num(uint64(term)) + " until removed servers started again; now " + w.picture()
		})
		if !running && w.now >= foreign {
			for i := range w.nodes {
				if w.witness.foreign[i] {
					w.Crash(i)
				}
			}
			return w.witness.broken == nil
		}
	}
	w.witness.must(false, RemovedIsQuiet, func() string {
		return "a removed server does not learn within " + Millis(raft.Time(w.within(quietMax))) + " that it was removed: " + w.picture()
	})
	return false
}

// tryOperation sends an operation to a voter and waits for its result; after a refusal it tries
// the next voter. A learner responds only when it has caught up, which may take long. Where entries
// trickle, that also holds for a voter.
func (w *World) tryOperation(kind OpKind, deadline raft.Time) bool {
	for node := w.rand.Intn(len(w.nodes)); w.now < deadline; node = (node + 1) % len(w.nodes) {
		votes := slices.Contains(w.settled().Voters, w.nodes[node].id)
		if !w.nodes[node].up || !votes || w.trickles() && !w.isCurrent(node) {
			if !w.RunUntil(w.now + raft.Time(raft.Millisecond)) {
				return false
			}
			continue
		}
		o := Op{ID: uint64(len(w.load.ops)), Node: node, Kind: kind, Key: w.key(0), Call: w.now, floor: w.load.acked, run: w.nodes[node].run}
		w.submit(o)
		for w.load.ops[o.ID].Outcome == OpPending && w.queue.next() <= deadline {
			if !w.Step() {
				return false
			}
		}
		if w.witness.broken != nil {
			return false
		}
		switch w.load.ops[o.ID].Outcome {
		case OpDone:
			return true
		case OpPending:
			w.now = deadline
		default:
			if !w.RunUntil(w.now + raft.Time(50*raft.Millisecond)) {
				return false
			}
		}
	}
	w.witness.must(false, Liveness, func() string {
		return "no " + opNames[kind] + " was carried out within " + Millis(raft.Time(w.within(settleMax))) + " after the last fault; " + w.picture()
	})
	return false
}

// level waits until every node has applied everything.
func (w *World) level() bool {
	patience := w.within(levelMax)
	if w.logBytes != 0 && w.storm.counts[FaultFullDisk]+w.storm.counts[FaultDiskError] > 0 {
		patience += snapshotRetry
	}
	deadline, whole := w.now+raft.Time(patience), w.now+raft.Time(w.within(levelWhole))
	for reached := w.logsReach(); w.now <= min(deadline, whole); {
		if w.leveled() {
			return true
		}
		if w.lostMember() && !w.removeLost() { // its disk was refused only now
			return false
		}
		if r := w.logsReach(); r > reached {
			reached, deadline = r, w.now+raft.Time(patience)
		}
		if !w.RunUntil(w.now + raft.Time(20*raft.Millisecond)) {
			return false
		}
	}
	w.witness.must(false, Liveness, func() string {
		return "the logs are not equal " + Millis(raft.Time(patience)) + " after they last grew, or " +
			Millis(raft.Time(w.within(levelWhole))) + " after the last fault; " + w.picture()
	})
	return false
}

// logsReach returns the sum of the members' last indexes.
func (w *World) logsReach() raft.Index {
	sum := raft.Index(0)
	for i := range w.nodes {
		if w.member(i) {
			sum += w.witness.mem[i].last()
		}
	}
	return sum
}

func (w *World) leveled() bool {
	last := w.witness.commit()
	for i := range w.nodes {
		if !w.member(i) {
			if w.nodes[i].up && !w.opt.Story {
				return false // it was removed, and has not learned it yet
			}
			continue
		}
		if w.witness.damaged[i] || w.witness.mem[i].last() != last || w.witness.disk[i].last() != last || w.witness.applied[i] != last {
			return false
		}
	}
	return true
}

// sameState compares the whole replicated state of all nodes.
func (w *World) sameState() {
	first := 0
	for !w.member(first) {
		first++
	}
	want := w.nodes[first].group.Applier().Hash()
	for i := range w.nodes {
		if !w.member(i) {
			continue
		}
		got := w.nodes[i].group.Applier().Hash()
		w.witness.must(got == want, StateMachineSafety, func() string {
			return name(i) + " has applied the same entries as " + name(first) + " and has another state"
		})
	}
	w.trace.hash = mix(w.trace.hash, want)
}

// picture returns the state of all nodes in a line.
func (w *World) picture() string {
	out := ""
	for i := range w.nodes {
		if w.nodes[i].part == partUnused {
			continue
		}
		if i > 0 {
			out += "; "
		}
		out += name(i)
		if !w.nodes[i].up {
			out += " is down"
			continue
		}
		s := w.nodes[i].group.Core().Status()
		out += " " + roleNames[s.Role] + " of term " + num(uint64(s.Term)) + ", log " + num(uint64(s.LastIndex)) + ", commit " +
			num(uint64(s.Commit)) + ", applied " + num(uint64(w.witness.applied[i]))
		if s.Standing.Blank() {
			out += ", not admitted"
		}
		if w.witness.damaged[i] {
			out += ", damaged"
		}
		if !w.member(i) {
			out += ", no member"
		}
	}
	return out
}

var roleNames = [...]string{raft.Follower: "follower", raft.PreCandidate: "pre-candidate", raft.Candidate: "candidate", raft.Leader: "leader"}
