package sim

import (
	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

// rollout is a seed in which clients begin to use a command that only the new program can
// apply, while an operator upgrades members and takes them back at random. Deletes stand in
// for that command.
type rollout struct {
	from uint64 // the first operation that may be such a command; 0 if there is no rollout
	rand Rand
}

// needs returns the feature level of a client's command.
func (r *rollout) needs(command []byte) raft.Level {
	if len(command) > 9 && store.Kind(command[9]) == store.KindDeleteRange && getUint64(command) >= r.from {
		return raft.LevelFloor
	}
	return raft.LevelSingle
}

// rollOut chooses the program of a node's new process. The old one runs wherever it accepts
// the data directory, and the configuration that a new member is given.
func (w *World) rollOut(i int, cfg *raft.Config) {
	n, r := &w.nodes[i], &w.rollout
	raised := n.log.Format() >= int(raft.LevelFloor)
	stored := w.witness.disk[i].config() // at 0 it may be the witness's default for an empty disk
	w.witness.must(raised || stored.at == 0 || stored.config.Floor == 0, FloorIsKept, func() string {
		return name(i) + " has stored a floor, and its directory has the old format"
	})
	cfg.Needs = r.needs
	late := w.storm.counts[FaultNewCommand] > 0 // the worst time to go back
	if n.upgraded = raised || n.outdated || n.initial.Floor != 0 || !late && r.rand.Chance(4, 5); !n.upgraded {
		cfg.Level = raft.LevelHeir
	}
	n.outdated = false
}

// checkLevels checks that new commands are stored only by the new program, and after a floor.
func (w *World) checkLevels(i int, write *raft.Write) {
	for k := range write.Entries {
		e := &write.Entries[k]
		command, err := replica.Command(e.Data)
		if e.Kind != raft.EntryCommand || err != nil || w.rollout.needs(command) < raft.LevelFloor {
			continue
		}
		if w.storm.counts[FaultNewCommand]++; w.storm.counts[FaultNewCommand] == 1 && !w.storm.over {
			w.restartAnother(i)
		}
		// The witness no longer follows the logs of a cluster that a recovery has left behind.
		floor := w.witness.foreign[i] || w.witness.mem[i].configAt(e.Index).config.Floor != 0
		w.witness.must(w.nodes[i].upgraded && floor, FloorIsKept, func() string {
			return name(i) + " stores the new command " + num(uint64(e.Index)) + " with the old program, or without a floor"
		})
	}
}

// restartAnother may restart a node other than i, which then misses the rise of the floor.
func (w *World) restartAnother(i int) {
	r := &w.rollout.rand
	if other := w.pick(r); other != i && r.Chance(1, 2) {
		w.strikeProcess(FaultCrash, other, raft.Duration(r.LogBetween(int64(raft.Millisecond), int64(5*raft.Second))), r)
	}
}

// upgrade restarts a node that has stopped because its program is too old.
func (w *World) upgrade(i int) {
	w.storm.counts[FaultOutdated]++
	w.Crash(i)
	w.planRestart(i, 100*raft.Millisecond)
}
