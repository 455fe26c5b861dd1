package repair

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/platform"
	"veche/internal/rules/founding/restored"
	"veche/internal/rules/founding/successor"
	"veche/internal/service"
	"veche/internal/state/store"
	"veche/internal/state/values/scratch"
	"veche/raft"
	"veche/wal"
)

// Restoration is a backup and what is to become of it.
type Restoration struct {
	File, Dir, Name string
	Token           string // empty if the server may have any
	// Cluster lists the members of the new cluster, as --initial-cluster does. KeepMembers takes
	// those of the backup instead. With neither, it is a cluster of one.
	Cluster     string
	KeepMembers bool
	PeerURLs    string // where the others dial this server; may be empty
	Bump        RevisionBump
	// ServerMemory is the size of the server's container; 0 if the server has the limits of this process.
	ServerMemory  cli.ByteSize
	SkipDiskCheck bool
	Out           io.Writer
	Progress      datadir.Progress  // Import needs one
	Platform      platform.Platform // only for the free space

	mark     io.Closer // the lock on datadir.RestoringName; nil unless Begin has taken it
	unpacked string    // see Unpack
	replaces bool      // Dir has the files of a server that has nothing to lose
}

// A source is data that a cluster begins with.
type source struct {
	base     raft.Base // with the floor
	term     raft.Term // that the cluster begins in
	file     restored.File
	saved    successor.Date // of data whose revision rises to the date; otherwise 0
	raise    int64          // of the revision, if the cluster begins now; 0 keeps it
	write    func(state io.Writer) error
	verify   func(*wal.Log) error // nil if write does
	text     string               // describes the data
	warnings string               // of what the data may lack, and of limits that they exceed
	tree     bool                 // the data come from ZooKeeper
	settings string               // the flags that match ZooKeeper's settings, and what differs
	myID     string               // see restored.Offer
}

// Run makes the data directory from a backup of Veche.
func (r *Restoration) Run(ctx context.Context) error {
	if err := r.vacant(); err != nil {
		return err
	}
	head, st, err := readBackup(r.File, r.Path(), scratch.None{}, r.Progress.Of(ctx, "checking"))
	if err != nil {
		return err
	}
	disk, holds := r.measureDisk(), service.Contents(st)
	if err := r.Bump.check(r.Out, head.Made); err != nil {
		return err
	}
	f, backup, err := openBackup(r.File, r.Path(), r.Progress.Of(ctx, "writing"))
	if err != nil {
		return err
	}
	defer f.Close()
	terms, revisions := successor.Ahead(store.Revision(holds.Revision), datadir.DateOf(head.Made), datadir.DateOf(time.Now()))
	from := &source{base: backup.Base(), term: backup.Base().Term + terms, raise: r.Bump.atLeast(revisions, r.Out), text: BackupText(&head, &holds) + LostText(st.Lost().IDs())}
	from.file = restored.File{Origin: ClusterOf(&head), Revision: st.Revision(), Index: head.Index, Digest: st.Digest()}
	from.saved, from.base.Config.Floor = max(datadir.DateOf(head.Made), 1), head.Floor
	from.warnings = StaleText(head.Stale)
	from.write = func(state io.Writer) error {
		_, err := io.Copy(state, backup)
		return err
	}
	p, err := r.plan(head.Members)
	if err != nil {
		return err
	}
	if err := r.checkServer(st, from, disk); err != nil {
		return err
	}
	var data int64
	if info, err := f.Stat(); err == nil {
		data = info.Size()
	}
	if err := r.checkDisk(disk, data); err != nil {
		return err
	}
	return r.make(p, from, disk)
}

// make writes the data directory, and says what to do next. If it fails, it leaves nothing.
func (r *Restoration) make(p *restorePlan, from *source, disk restoreDisk) error {
	if r.replaces { // only now that the file has proved usable
		if err := r.giveUpLog(); err != nil {
			return err
		}
	}
	id := wal.Identity{Member: p.self.ID, Name: r.Name, Token: cmp.Or(r.Token, datadir.UnknownToken)}
	fill := func(l *wal.Log) error {
		offer, err := from.fill(l, p)
		if err == nil && !p.alone() {
			offer.Bump = int64(r.Bump)
			path, _ := filepath.Abs(r.File) // without it, no later restore replaces this one
			err = (&Restored{State: restored.State{Offer: *offer}, Path: path, Stamp: stampOf(path), Identity: id, Segment: disk.segment()}).Save(r.Dir)
		}
		if err != nil {
			return err
		}
		if err := datadir.MarkRestored(r.Dir, from.base.Index == ImportBase.Index && !from.tree); err != nil {
			from.warnings += fmt.Sprintf("warning: %v; called as etcd, the server may keep only an hour of history unless --auto-compaction-retention is set\n", err)
		}
		return r.unmark()
	}
	_, unlocked := os.Lstat(filepath.Join(r.Dir, "LOCK"))
	err := wal.Make(r.files(), r.Dir, id, wal.Options{SegmentBytes: disk.segment(), Random: datadir.Random64, Boot: datadir.BootNow()}, fill)
	switch {
	case err == nil:
		_ = os.Remove(filepath.Join(r.Dir, datadir.ClaimedName)) // there is rarely one
		fmt.Fprint(r.Out, p.advice(r.Dir, from), from.settings, from.warnings)
		return nil
	case errors.Is(err, wal.ErrLocked):
	case unlocked != nil:
		_ = os.Remove(filepath.Join(r.Dir, "LOCK"))
	}
	if errors.Is(err, context.Canceled) {
		return cli.Failf("interrupted; nothing was restored")
	}
	return cli.DiskError(err, r.Dir, "nothing was restored")
}

// fill writes the data into a log, and returns their description. The log is that of a new cluster
// if this server is alone, and otherwise waits for the agreement.
func (s *source) fill(l *wal.Log, p *restorePlan) (*restored.Offer, error) {
	self := p.self
	self.Incarnation = l.Incarnation()
	hard, _ := raft.FoundAlone(self, s.term, nil)
	hard.Cluster = successor.Inherit(hard.Cluster, s.file.Origin)
	base := s.base
	base.Config = p.config.Clone()
	base.Config.Floor = s.base.Config.Floor
	var entries []raft.Entry
	if p.alone() {
		base.Config.Members[0], entries = self, successor.Raising(s.raise, base.Index, hard.Term, self.ID, l.Boot())
	} else { // a newcomer to a cluster that does not exist neither votes nor founds one
		hard.Standing, hard.Vote = raft.Fresh, 0
	}
	state, err := l.CreateSnapshot(datadir.Group, base)
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	if err := s.write(io.MultiWriter(state, sum)); err != nil {
		state.Abort()
		return nil, err
	}
	if err := state.Commit(); err != nil {
		return nil, err
	}
	records := []wal.Record{{Group: datadir.Group, Write: raft.Write{HardChanged: true, Hard: hard, Snapshot: &base, Cut: &base}}}
	if len(entries) > 0 {
		records = append(records, wal.Record{Group: datadir.Group, Write: raft.Write{Entries: entries}})
	}
	if err = l.Append(records); err == nil && s.verify != nil {
		err = s.verify(l)
	}
	return &restored.Offer{Seat: restored.Seat{ID: self.ID, Disk: self.Incarnation}, Boot: l.Boot(), File: s.file, Base: base,
		Sum: hex.EncodeToString(sum.Sum(nil)), Term: s.term, Saved: s.saved, Tree: s.tree, MyID: s.myID}, err
}

// vacant refuses a directory that has data. One that a server has made and waits with is to be
// replaced. So is one of a restore that has begun no cluster, while the file of that restore exists.
func (r *Restoration) vacant() error {
	if err := datadir.Check(r.Dir); err != nil {
		return err
	}
	id, found, err := wal.ReadIdentity(wal.OS(), r.Dir)
	if r.replaces = found; !found && err == nil {
		return nil
	}
	name := cmp.Or(id.Name, "a server")
	log, err := wal.Read(wal.OS(), r.Dir)
	if errors.Is(err, wal.ErrLocked) {
		return cli.Usagef("%s runs with the data directory %s; a backup is restored into an empty one", name, r.Dir)
	}
	if err == nil {
		defer log.Close()
		if d := log.Restored(datadir.Group); log.Salvaged() == nil && d.Hard == (raft.HardState{}) && d.Snapshot.Index == 0 && len(d.Entries) == 0 {
			return nil
		}
		if earlier, _ := ReadRestored(r.Dir); earlier != nil && !earlier.Begun && datadir.Exists(earlier.Path) {
			return nil
		}
	}
	return cli.Usagef("%s holds the data of %s; a backup is restored into an empty directory, so name another one, or move this away first: mv %s %s",
		r.Dir, name, cli.Word(r.Dir), cli.Word(r.Dir+".old"))
}
