package repair

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"time"

	"veche/internal/consensus/capacity"
	"veche/internal/consensus/replica"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
	"veche/internal/rules/founding/restored"
	"veche/internal/rules/founding/successor"
	"veche/internal/service"
	"veche/internal/state/store"
	"veche/internal/state/values/scratch"
	"veche/raft"
	"veche/wal"
)

// ImportBase is where the log of a cluster begins whose data come from etcd or ZooKeeper.
var ImportBase = raft.Base{Index: 1, Term: 1}

// An Import is the data of etcd.
type Import interface {
	Load(context.Context, store.Values) (*store.Store, error)
	// Verify returns an error unless a store has the same data.
	Verify(context.Context, *store.Store) error
}

// Provenance is what a file in etcd's format tells of its cluster.
type Provenance struct {
	Members []server.MemberReport
	Cluster uint64 // 0 if it is not known
	Index   uint64 // of the last entry of its log in the data; 0 if it is not known
	Bytes   int64  // the size of the file
	// Saved is the date of a file whose revision is to be raised like that of any backup. If it is
	// zero, the revision rises only by Bump.
	Saved time.Time
}

// Import makes the data directory from data in etcd's format.
func (r *Restoration) Import(ctx context.Context, data Import, of Provenance) error {
	if err := r.Bump.check(r.Out, of.Saved); err != nil {
		return err
	}
	p, err := r.plan(of.Members)
	if err != nil {
		return err
	}
	if err := r.vacant(); err != nil {
		return err
	}
	from := &source{base: ImportBase, term: successor.SuccessorTerm, raise: int64(r.Bump)}
	if p.listed {
		from.term++ // the first start has nothing to warn of
	}
	disk := r.measureDisk()
	if err := r.checkImportDisk(ctx, disk, data, of.Bytes); err != nil {
		return err
	}
	large := scratch.New(disk.near)
	defer large.Close()
	st, err := data.Load(ctx, large)
	if err != nil {
		return Unusable(r.File, err)
	}
	// A store that will spill raises the floor anyway, but might first write another snapshot with all values.
	if st.Auth().Used() || st.LargeSize() > capacity.Divide(r.serverLimit().Bytes).Values {
		from.base.Config.Floor = raft.LevelFloor
	}
	from.file = restored.File{Origin: of.Cluster, Revision: st.Revision(), Index: of.Index, Digest: st.Digest()}
	if !of.Saved.IsZero() {
		from.saved = max(datadir.DateOf(of.Saved), 1)
		_, revisions := successor.Ahead(st.Revision(), datadir.DateOf(of.Saved), datadir.DateOf(time.Now()))
		from.raise = r.Bump.atLeast(revisions, r.Out)
	}
	if err := r.checkServer(st, from, disk); err != nil {
		return err
	}
	from.text = StoreText(st) + "  verified  all versions, changes, leases, users and roles, as read back from the disk\n" + bumpText(st.Revision(), from.raise)
	from.write = func(state io.Writer) error {
		if _, err := state.Write(replica.Head(ImportBase)); err != nil {
			return err
		}
		defer func() { st = nil }()
		defer large.Close()
		return st.WriteSnapshot(&Counted{Context: ctx, To: state, Progress: func(n int64) { r.Progress("writing", n, 0) }})
	}
	from.verify = func(l *wal.Log) error {
		runtime.GC() // so that only one store is in memory
		return r.verifyImport(ctx, l, data.Verify)
	}
	return r.make(p, from, disk)
}

// verifyImport reads the snapshot of a log as a server would, and compares it with its source.
func (r *Restoration) verifyImport(ctx context.Context, l *wal.Log, compare func(context.Context, *store.Store) error) error {
	state, err := l.OpenSnapshot(datadir.Group, ImportBase.Index)
	if err != nil {
		return err
	}
	defer state.Close()
	in := &datadir.MeteredReader{Reader: state, Total: int64(state.Data()), Report: r.Progress.Of(ctx, "reading the result")}
	st, err := service.ReadState(ImportBase, in, scratch.None{})
	if err == nil {
		err = compare(ctx, st)
	}
	if err != nil {
		return fmt.Errorf("the result is not the same as the source: %w", err)
	}
	return nil
}

// StoreText describes the data in a store.
func StoreText(st *store.Store) string {
	a, enabled := st.Auth(), "disabled"
	if a.Enabled {
		enabled = "enabled"
	}
	return fmt.Sprintf("  holds     %s keys at revision %d, with the history since revision %d, %s in all\n  leases    %s\n  users     %d, with %d roles; authentication is %s\n",
		cli.Grouped(uint64(st.Keys())), st.Revision(), max(st.CompactRevision(), 1), cli.SizeText(uint64(st.Size())), cli.Grouped(uint64(st.LeaseCount())), len(a.Users), len(a.Roles), enabled)
}

func bumpText(at store.Revision, by int64) string {
	if by == 0 {
		return "  revision  is kept; if clients have seen later ones, restore with --bump-revision instead\n"
	}
	return fmt.Sprintf("  revision  rises to %d, and is compacted there\n", at+store.Revision(by))
}
