package veche

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

	"veche/host"
	"veche/internal/consensus/survivor"
	"veche/raft"
	"veche/wal"
)

// Recover makes the member in dir the only one of a new cluster, after a majority of its own is
// lost for good. The member must be closed. Open it afterwards as before, and Add new members with
// empty directories. Of a Config, only Logger and Test are used.
//
// The cluster keeps every command that this member has, even those that were never acknowledged,
// and lacks those that only the lost members had. If several survive, recover only one, and delete
// the directories of the others. The new cluster refuses the old members, but a majority of them
// would still be the old cluster. So call Recover once, when an operator decides, never at a start.
//
// Tokens and Entry.Index jump to the time in microseconds since 1970, or by 1,000,000,000 if they
// are beyond it. So they exceed all that the lost cluster gave out. If that went through a Restore
// or Recover that this member missed, the date must have been right on every machine that ran one.
//
// After an error or a power cut, dir is either recovered or still in the old cluster, and Recover
// may be called again. It ends going back to releases below feature level 4.
func Recover(dir string, config ...Config) error {
	if err := recoverAlone(dir, config); err != nil {
		return fmt.Errorf("veche: recover %s: %w", dir, err)
	}
	return nil
}

var errServerDir = errors.New("it is the directory of a server; use the command veche recover")

func recoverAlone(dir string, config []Config) error {
	cfg, err := only(config)
	if err != nil {
		return err
	}
	disk := wal.OS()
	if cfg.Test != nil {
		disk = cfg.Test.Disk()
	}
	id, known, err := wal.ReadIdentity(disk, dir)
	switch {
	case err != nil:
		return err
	case !known:
		return errors.New("it is not the directory of a member")
	case id.Token != "" || id.Cluster != (raft.ClusterID{}):
		return errServerDir
	}
	log, err := wal.Open(disk, dir, id, cfg.logOptions())
	if err != nil {
		return err
	}
	return errors.Join(foundAgain(log, cmp.Or(cfg.Logger, slog.Default())), log.Close())
}

// foundAgain appends the beginning of a new cluster to a log, in one atomic record.
func foundAgain(log *wal.Log, logger *slog.Logger) error {
	d, id := log.Restored(1), log.Identity()
	if !survivor.Embedded(id.Token, &d) {
		return errServerDir
	}
	last, lastTerm := survivor.Last(&d)
	if last == 0 {
		return errors.New("the member has received nothing of its cluster; recover another one, or restore a backup")
	}
	term := survivor.Term(&d)
	if term > survivor.ForgedTerm {
		return fmt.Errorf("the log has entries of the forged term %d; restore a backup instead", term)
	}
	old, _ := survivor.Configuration(&d)
	self, member := old.Member(id.Member)
	if !member {
		logger.Warn("this member was removed from its cluster or had not caught up, and may lack much", "name", id.Name)
		self = raft.Member{ID: id.Member, Name: id.Name}
	}
	self.Incarnation, self.Level = log.Incarnation(), raft.LevelNow
	w := survivor.Found(&d, self, term+1, host.FirstCommand(self.ID, log.Boot(), raiseCommand(entryRaise)), raft.LevelFloor)
	// The directory stays the same, and may have founded the old cluster alone under that id.
	another, _ := raft.FoundAlone(raft.Member{ID: self.ID, Incarnation: raft.Incarnation(randomID())}, 0, nil)
	w.Hard.Cluster, w.Commit = another.Cluster, last+raft.Index(len(w.Entries))
	if err := log.Append([]wal.Record{{Group: 1, Write: w}}); err != nil {
		return err
	}
	if err := log.Sync(); err != nil {
		return err
	}
	if damage := log.Salvaged(); damage != nil {
		logger.Warn("the log was damaged; the entries before the damage are kept", "err", damage)
	}
	logger.Warn("this member is now the only one of a new cluster", "name", id.Name, "index", last, "term", lastTerm)
	return nil
}
