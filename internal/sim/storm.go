package sim

import (
	"veche/raft"
	"veche/wal"
)

func (w *World) turnWeather(begins bool) {
	s := &w.storm
	if s.over {
		return
	}
	if begins {
		w.note("a storm begins")
		return
	}
	w.calm()
	w.note("the storm is over for a while")
}

// calm ends all faults of messages, links and disks, and disarms all points. Processes that
// are down restart as planned.
func (w *World) calm() {
	w.net.heal()
	w.net.drop, w.net.delay, w.net.dup, w.net.reorder = 0, 0, 0, 0
	w.disarm()
	w.storm.epoch++
	for i := range w.nodes {
		w.nodes[i].syncMin, w.nodes[i].syncMax = w.syncMin, w.syncMax
		w.nodes[i].faults.fails = 0
		w.room(i)
	}
}

// seedEvent handles the events that only seeds have.
func (w *World) seedEvent(e *event) {
	switch e.kind {
	case evClient:
		w.clientTurn(int(e.n))
	case evFault:
		w.strike(&w.storm.plan.Faults[e.n])
	case evMend:
		w.mendLinks(e.n)
	case evRoom:
		w.room(e.node)
	case evHolders:
		w.holdersTurn()
	case evForge:
		w.forgeSome()
	case evValues:
		w.valuesTurn()
	case evStorm:
		w.turnWeather(e.n == 1)
	}
}

func (w *World) strike(f *Fault) {
	s := &w.storm
	if s.over {
		return
	}
	r := NewRand(w.opt.Seed, streamFaults+uint64(f.Number))
	if w.cause(f.Class, &r) {
		s.counts[f.Class]++
	}
}

// cause makes a fault of a class happen, and reports whether it could.
func (w *World) cause(c Class, r *Rand) bool {
	s := &w.storm
	victim := w.pick(r)
	if r.Chance(1, 4) || c == FaultCrashLeader || c == FaultIsolateLeader {
		if l := w.leader(); l >= 0 {
			victim = l
		}
	}
	down := raft.Duration(r.LogBetween(int64(20*raft.Millisecond), int64(s.downMax)))
	switch c {
	case FaultDrop:
		w.net.drop = s.drop
	case FaultDelay:
		w.net.delay, w.net.delayMax = s.delay, s.delayMax
	case FaultDuplicate:
		w.net.dup, w.net.replay = s.dup, s.replay
	case FaultReorder:
		w.net.reorder = s.reorder
	case FaultDrift:
		w.drift = max(w.drift, int64(w.maxDrift)-1) // divisions round
	case FaultWildDrift:
		w.drift, w.leases = 200_000, false // more than any lease allows
	case FaultLevels:
		w.upgrades = true
	case FaultDates:
		w.drawCalendar(r)
	case FaultRollout:
		if w.upgrades || !r.Chance(1, 2) {
			return false
		}
		from := uint64(r.LogBetween(1, 1000))
		w.rollout = rollout{from, *r}
	case FaultTiming:
		w.timing = timing{r.Chance(1, 3), *r}
		return w.timing.moves
	case FaultValues:
		return w.spillValues(r)
	case FaultTorn:
		w.torn = true
	case FaultSlowDisks:
		if !r.Chance(1, 4) { // such a seed makes little progress
			return false
		}
		w.syncMin = raft.Duration(r.LogBetween(int64(slowSync), int64(300*raft.Millisecond)))
		w.syncMax = w.syncMin * 5 / 4
		if w.appendBytes != 0 { // with one entry per sync, renewals would pile up and no newcomer would catch up in time
			w.appendBytes = max(w.appendBytes, 1<<10)
		}
		for i := range w.nodes {
			w.nodes[i].syncMin, w.nodes[i].syncMax = w.syncMin, w.syncMax
		}
	case FaultSettings:
		for i := range w.nodes {
			w.nodes[i].patience = raft.Duration(r.Intn(4))
		}
	case FaultSeveral:
		if !r.Chance(1, 2) {
			return false
		}
		w.load.several = int(r.Between(2, 4)) // more would make histories too expensive to check
		w.load.pause *= raft.Duration(w.load.several)
		w.uncommitted = int(r.LogBetween(1<<10, 16<<10)) // small enough that leaders refuse some commands
	case FaultLeases:
		if !r.Chance(1, 4) {
			return false
		}
		w.holdLeases()
		w.watch()
	case FaultFalseDeath:
		if w.leases && !w.slow && r.Chance(1, 2) {
			w.at(w.now, event{kind: evForge})
		}
		return false // it counts when a voter believes it
	case FaultHangUp:
		return w.closeConnections(victim, r)
	case FaultLateFounder:
		w.delayFounders(r)
	case FaultLostMajority:
		return w.loseMajority(down, r)
	case FaultRotMajority:
		return w.rotMajority(down, r)
	case FaultRecovery:
		return w.recoverSurvivor(r)
	case FaultFounderDisk:
		return w.loseFounder(r.Intn(w.opt.Nodes), down)
	case FaultAddLearner, FaultAddVoter, FaultPromote, FaultDemote, FaultRemove, FaultRemoveLeader, FaultReplace, FaultJoint:
		return w.changeRandomly(c, r)
	case FaultCrash, FaultCrashLeader, FaultPowerCut, FaultPause, FaultSleep:
		return w.strikeProcess(c, victim, down, r)
	case FaultSlowDisk, FaultStalledSync, FaultDiskError, FaultFullDisk, FaultRot, FaultLostDisk, FaultOldCopy, FaultLyingDisk:
		return w.strikeDisk(c, victim, down, r)
	case FaultClusterPowerCut:
		if !r.Chance(1, 3) { // it affects a whole cluster, so it is rarer
			return false
		}
		w.clusterPowerCut(r)
	case FaultTransfer:
		return w.transferLeader(victim, r)
	case FaultPoint:
		w.armSome(victim, down, r)
		return false // it counts when a server gets there
	default:
		w.cutSomething(c, victim, r)
	}
	return true
}

// strikeProcess causes a fault of a server's process or machine.
func (w *World) strikeProcess(c Class, i int, down raft.Duration, r *Rand) bool {
	n := &w.nodes[i]
	if !n.up || (c == FaultPause || c == FaultSleep) && n.paused {
		return false
	}
	switch c {
	case FaultPause:
		w.Pause(i, raft.Duration(r.LogBetween(int64(100*raft.Millisecond), int64(2*raft.Second))))
	case FaultSleep:
		w.Sleep(i, raft.Duration(r.LogBetween(int64(100*raft.Millisecond), int64(5*raft.Second))))
	case FaultPowerCut:
		w.PowerCut(i)
		w.planRestart(i, down)
	default:
		w.Crash(i)
		w.planRestart(i, down)
	}
	return true
}

// closeConnections closes a server's connections with some others. All of them keep running, and
// reconnect at once; or a firewall closes all connections of the leader, and then lets nothing
// through for a while.
func (w *World) closeConnections(i int, r *Rand) bool {
	firewall := r.Chance(1, 2)
	if l := w.leader(); firewall && l >= 0 {
		i = l
	}
	if !w.nodes[i].up {
		return false
	}
	w.fault("connections of " + name(i) + " close")
	for p := range w.nodes {
		if p == i || !firewall && r.Chance(1, 3) {
			continue
		}
		w.close(i, p)
	}
	if firewall {
		w.cutSomething(FaultIsolateLeader, i, r)
	}
	return true
}

// strikeDisk causes a fault of a server's disk.
func (w *World) strikeDisk(c Class, i int, down raft.Duration, r *Rand) bool {
	n := &w.nodes[i]
	switch c {
	case FaultSlowDisk:
		n.syncMin = raft.Duration(r.LogBetween(int64(raft.Millisecond), int64(60*raft.Millisecond)))
		n.syncMax = 3 * n.syncMin
		w.fault(name(i) + " has a slow disk now")
	case FaultStalledSync:
		n.stall = raft.Duration(r.LogBetween(int64(50*raft.Millisecond), int64(1500*raft.Millisecond)))
		w.fault("the next sync of " + name(i) + " takes " + Millis(raft.Time(n.stall)))
	case FaultDiskError:
		n.faults.fails = [...]wal.Op{wal.OpSync, wal.OpSync, wal.OpWrite, wal.OpSyncDir, wal.OpCreate, wal.OpRename, wal.OpRead}[r.Intn(7)]
	case FaultFullDisk:
		w.fill(i, r.LogBetween(1, 256<<10))
		w.at(w.now+raft.Time(r.LogBetween(int64(100*raft.Millisecond), int64(8*raft.Second))), event{kind: evRoom, node: i})
	case FaultOldCopy:
		return w.restoreOldDisk(i, down)
	case FaultLyingDisk:
		w.lieAboutSyncs(i)
		return false // it counts when the disk has lost something
	case FaultRot:
		return w.rot(i, r, down)
	default:
		return w.loseDisk(i, down)
	}
	return true
}

// transferLeader asks the leader to transfer its leadership, to a server or to any.
func (w *World) transferLeader(to int, r *Rand) bool {
	l := w.leader()
	if l < 0 || w.nodes[l].paused {
		return false
	}
	id := raft.NodeID(0)
	if r.Chance(1, 2) {
		id = w.nodes[to].id
	}
	w.fault(name(l) + " is asked to hand over to " + Server(id))
	w.nodes[l].loop.Transfer(group, id)
	w.planTurn(l)
	return true
}

// armSome arms some points, each for one server or for all: several, since most servers
// never get to most points.
func (w *World) armSome(i int, down raft.Duration, r *Rand) {
	for range 3 {
		a := armed{point: r.Intn(Points), node: -1, down: down, power: r.Chance(1, 2)}
		if r.Chance(1, 2) {
			a.node = i
		}
		if r.Chance(1, 2) {
			a.skip = int(r.LogBetween(1, 64))
		}
		w.arm(a)
	}
}

// planRestart plans the restart of a process that has just ended.
func (w *World) planRestart(i int, down raft.Duration) {
	w.at(w.now+raft.Time(down), event{kind: evRestart, node: i, run: w.nodes[i].run})
}

// cutSomething causes a fault of links, and plans its end.
func (w *World) cutSomething(c Class, victim int, r *Rand) {
	n := len(w.nodes)
	switch c {
	case FaultOneWay:
		for to := range n {
			if to == victim || !r.Chance(1, 2) {
				continue
			}
			if r.Chance(1, 2) {
				w.net.cut[victim] |= 1 << to
				w.fault("the link from " + name(victim) + " to " + name(to) + " is cut one way")
			} else {
				w.net.cut[to] |= 1 << victim
				w.fault("the link from " + name(to) + " to " + name(victim) + " is cut one way")
			}
		}
	case FaultPartition:
		side := nodeSet(r.Uint64()) & all(n)
		w.net.partition(side)
		w.fault("the net splits: " + w.names(side) + " | " + w.names(all(n)&^side))
	case FaultIsolateLeader:
		w.net.partition(1 << victim)
		w.fault(name(victim) + " is cut off from all others")
	case FaultBridge:
		side := nodeSet(r.Uint64()) & all(n) &^ (1 << victim)
		for a := range n {
			for b := range n {
				if a != victim && b != victim && side.has(a) != side.has(b) {
					w.net.cut[a] |= 1 << b
				}
			}
		}
		w.fault("only " + name(victim) + " connects " + w.names(side) + " with the others")
	case FaultSlowLink:
		to := w.pick(r)
		slow := raft.Duration(r.LogBetween(int64(5*raft.Millisecond), int64(200*raft.Millisecond)))
		w.net.slow[victim][to], w.net.slow[to][victim] = slow, slow
		w.fault("messages between " + name(victim) + " and " + name(to) + " take " + Millis(raft.Time(slow)) + " longer")
	}
	w.storm.epoch++
	w.at(w.now+raft.Time(r.LogBetween(int64(50*raft.Millisecond), int64(w.storm.last))), event{kind: evMend, n: w.storm.epoch})
}

// mendLinks ends the faults of links, unless there was a newer one since.
func (w *World) mendLinks(epoch uint64) {
	if epoch == w.storm.epoch {
		w.net.heal()
		w.fault("the links are whole again")
	}
}

// clusterPowerCut cuts the power of all nodes, and plans their restarts at slightly
// different times.
func (w *World) clusterPowerCut(r *Rand) {
	back := raft.Duration(r.Between(int64(20*raft.Millisecond), int64(raft.Second)))
	for i := range w.nodes {
		if w.nodes[i].up {
			w.PowerCut(i)
			w.planRestart(i, back+raft.Duration(r.Between(0, int64(300*raft.Millisecond))))
		}
	}
}

// names returns the names of the nodes in a set: "S1 S3".
func (w *World) names(s nodeSet) string {
	out := ""
	for i := range w.nodes {
		if s.has(i) && w.nodes[i].part != partUnused {
			if out != "" {
				out += " "
			}
			out += name(i)
		}
	}
	if out == "" {
		return "none"
	}
	return out
}
