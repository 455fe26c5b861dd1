package repair

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"veche/internal/consensus/replica"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/zoocfg"
	"veche/internal/protocols/zkfile"
	"veche/internal/rules/founding/restored"
	"veche/internal/service"
	"veche/internal/service/memory"
	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

// An Ensemble is what a restore is told of a stopped ZooKeeper, besides the directory that it imports.
type Ensemble struct {
	LogDir string // of that member; may be empty
	// Others are further members: each a dataDir, or that and a dataLogDir as a list of paths.
	Others     []string
	SkipDigest bool
	AcceptLoss bool // see zkfile.Losses

	Config   string   // the path of zoo.cfg; may be empty
	JVMFlags []string // the paths of files with flags of the JVM
	settings zoocfg.Settings
}

// ReadSettings reads Config and JVMFlags. If dir is their dataDir and no copy, their dataLogDir is the default of LogDir.
func (e *Ensemble) ReadSettings(dir string) (err error) {
	if e.settings, err = zoocfg.Read(e.Config, e.JVMFlags); err != nil {
		return cli.Usagef("cannot read ZooKeeper's settings: %v", err)
	}
	data, logs := e.settings.Dirs()
	isOriginal := within(dir, data) && (within(data, dir) || within(dir, filepath.Join(data, zkfile.Folder)))
	if e.LogDir == "" && isOriginal {
		e.LogDir = logs
	}
	return nil
}

// lossAdvice follows an error that is a zkfile.Losses.
const lossAdvice = "Nothing was written; the directory of another member may do. ZooKeeper may start with such files, and --zookeeper-accept-loss takes them too"

func isLoss(err error) bool { return errors.As(err, new(zkfile.Losses)) }

// warnings returns those about writes that a tree may lack.
func (e *Ensemble) warnings(losses zkfile.Losses) (text string) {
	for _, loss := range losses {
		text += "warning: " + loss + "\n"
	}
	if text != "" {
		text += "Writes may be LOST, and if one has set an ACL, its node is open to more clients. Other members adopt this tree if it is the newest.\n"
	}
	if data, logs := e.settings.Dirs(); e.LogDir == "" && logs != "" && filepath.Clean(logs) != filepath.Clean(data) {
		text += fmt.Sprintf("warning: zoo.cfg has the dataLogDir %q, but the logs beside the snapshots were read. If those are older, writes are LOST; use --zookeeper-log-dir.\n", logs)
	}
	return text
}

// ImportTree makes the data directory from the files of a ZooKeeper, whose dataDir is File.
func (r *Restoration) ImportTree(ctx context.Context, from Ensemble) error {
	if r.Bump != 0 {
		return cli.Usagef("--bump-revision would end ZooKeeper's sessions; leave it out. Zxids go on above ZooKeeper's without it")
	}
	p, err := r.plan(nil)
	if err != nil {
		return err
	}
	if err := r.vacant(); err != nil {
		return err
	}
	disk := r.measureDisk()
	st, s, err := r.loadTree(ctx, from, len(p.config.Voters))
	if err != nil {
		return err
	}
	if p.listed {
		s.term++ // the first start has nothing to warn of
	}
	if err := r.checkServer(st, s, disk); err != nil {
		return err
	}
	if r.checkDisk(disk, st.Size()) != nil { // a snapshot is smaller than the memory of its store
		if err := r.checkSnapshotFits(ctx, disk, st, 0); err != nil {
			return err
		}
	}
	s.write = func(state io.Writer) error {
		if _, err := state.Write(replica.Head(ImportBase)); err != nil {
			return err
		}
		defer func() { st = nil }()
		return st.WriteSnapshot(&Counted{Context: ctx, To: state, Progress: func(n int64) { r.Progress("writing", n, 0) }})
	}
	s.verify = func(l *wal.Log) error {
		runtime.GC() // so that only one store is in memory
		return r.verifyImport(ctx, l, func(_ context.Context, read *store.Store) error {
			if read.Digest() != s.file.Digest {
				return errors.New("its digest differs")
			}
			return nil
		})
	}
	return r.make(p, s, disk)
}

// loadTree returns the store with a member's tree, and its description. It refuses a member that lags.
// voters is the number of those in the new cluster.
func (r *Restoration) loadTree(ctx context.Context, from Ensemble, voters int) (*store.Store, *source, error) {
	watch := &treeWatcher{ctx: ctx, progress: r.Progress, load: memory.Find().Begin()}
	member, err := zkfile.Open(r.Path(), from.LogDir)
	if errors.Is(err, zkfile.ErrNoLog) {
		return nil, nil, cli.Usagef("%v, so the latest writes would be lost. Name ZooKeeper's dataLogDir with --zookeeper-log-dir. "+
			"If nothing was written after the snapshot, give that flag %s itself", err, r.File)
	}
	if err != nil {
		return nil, nil, unusableMember(r.File, err)
	}
	member.AcceptLoss = from.AcceptLoss
	others, err := compare(member, from.Others, watch)
	if err != nil {
		return nil, nil, err
	}
	c, err := member.Load(watch)
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, memory.ErrTooLarge):
		return nil, nil, Unusable(r.File, err)
	case isLoss(err):
		return nil, nil, unusableMember(r.File, err)
	case err != nil:
		return nil, nil, cli.Failf("%s cannot be used: %v. Nothing was written; the directory of another member may do", r.File, err)
	case c.Position.Before(others.at):
		return nil, nil, cli.Failf("%s lags behind %s, and may lack writes that were acknowledged: it ends at %v, and the other at %v. Nothing was written; import that one instead",
			r.File, others.newest, c.Position, others.at)
	case c.Digest == zkfile.OtherDigest && !from.SkipDigest && len(c.Losses) == 0:
		return nil, nil, cli.Failf("%s cannot be used: its tree does not have the digest that ZooKeeper has recorded for it, so a log is missing or is another ensemble's, or this member had diverged. "+
			"Nothing was written. Import another member, or accept the tree with --skip-hash-check", r.File)
	}
	st := store.FromTree(c.Tree, c.Timeouts)
	s := &source{base: ImportBase, term: ImportBase.Term, tree: true, text: importText(st, c, len(others.members))}
	if len(c.Voters) == 0 {
		c.Voters = from.settings.Voters()
	}
	s.myID, s.warnings = coverage(member, others.members, c, voters)
	s.warnings += from.warnings(c.Losses)
	s.settings = from.settings.Advise(c, member.ID)
	for _, m := range append(others.members, member) {
		for _, path := range m.Cut {
			s.warnings += fmt.Sprintf("warning: %s ends within a record, without the zeroes that ZooKeeper writes in advance. It is most likely an interrupted copy,\n"+
				"which lacks any number of later transactions. Compare its size with the original's; if they differ, copy it again, and repeat the import.\n", path)
		}
	}
	if s.base.Config.Floor = raft.LevelRoom; c.Tree.HasIPv6() {
		s.base.Config.Floor = raft.LevelProgress
	}
	// Members that have each imported their own directory begin with the newest, as ZooKeeper's would have.
	s.file = restored.File{Origin: c.Origin, Revision: st.Revision(), Index: uint64(c.Position.Zxid()), Digest: st.Digest()}
	return st, s, nil
}

// unusableMember is Unusable for a member of ZooKeeper, which has many paths. It names the one that has failed.
func unusableMember(member string, err error) error {
	if isLoss(err) {
		return cli.Failf("%s cannot be used: %v. %s", member, err, lossAdvice)
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return cli.Failf("%s cannot be used: cannot read %s: %v", member, failed.Path, failed.Err)
	}
	return Unusable(member, err)
}

// CheckApart refuses a data directory within one of ZooKeeper, which an import never changes. It must precede Begin.
func (r *Restoration) CheckApart(from Ensemble) error {
	if err := r.vacant(); err != nil { // it has more to say about ZooKeeper's directory itself
		return err
	}
	sources := []string{r.File, from.LogDir}
	for _, other := range from.Others {
		sources = append(sources, filepath.SplitList(other)...)
	}
	for _, source := range sources {
		if source != "" && (within(r.Dir, source) || within(r.Dir, filepath.Join(source, zkfile.Folder))) { // that may be a link
			return cli.Usagef("the data directory %s is within ZooKeeper's directory %s, which the import never changes; name another place with --data-dir", r.Dir, source)
		}
	}
	return nil
}

// within reports whether a path, which need not exist, is a directory or lies below it.
func within(path, dir string) bool {
	outer, err := os.Stat(dir)
	if err != nil { // its reader reports that
		return false
	}
	if missing := firstMissing(path); missing != "" {
		path = filepath.Dir(missing)
	}
	for below := fs.FileInfo(nil); ; path += string(filepath.Separator) + ".." { // not cleaned, so that links are followed
		info, err := os.Stat(path)
		if err != nil || os.SameFile(info, below) {
			return false
		}
		if below = info; os.SameFile(info, outer) {
			return true
		}
	}
}

// importText describes what was read of ZooKeeper's files.
func importText(st *store.Store, c *zkfile.Contents, others int) string {
	read := cli.Grouped(uint64(c.Transactions)) + " transactions"
	if c.Snapshot != "" {
		read = c.Snapshot + ", and " + read + " after it"
	}
	digest := map[zkfile.Verdict]string{
		zkfile.NoDigest:      "the files have no digest of ZooKeeper's",
		zkfile.SameDigest:    "the tree has ZooKeeper's digest",
		zkfile.EarlierDigest: fmt.Sprintf("the tree had ZooKeeper's digest at the zxid %#x, and no later one confirms it", c.Confirmed),
		zkfile.OtherDigest:   "the tree does NOT have ZooKeeper's digest",
	}[c.Digest]
	compared := "with no other member"
	if others > 0 {
		compared = fmt.Sprintf("with the other members (%d), and none is ahead", others)
	}
	var longest int32
	for _, timeout := range c.Timeouts {
		longest = max(longest, timeout)
	}
	text := fmt.Sprintf("  read      %s\n  holds     %s\n  verified  all checksums, and the result as read back from the disk; %s\n  compared  %s\n",
		read, TreeText(service.Contents(st).Tree), digest, compared)
	if longest > 0 {
		text += fmt.Sprintf("  sessions  can be resumed; the longest timeout is %v\n", time.Duration(longest)*time.Millisecond)
	}
	for _, note := range c.Notes {
		text += "  note      " + note + "\n"
	}
	return text
}

// A treeWatcher shows the progress in ZooKeeper's files, and stops before the memory is exhausted.
type treeWatcher struct {
	ctx      context.Context
	progress datadir.Progress
	load     *memory.Load
	left     int64 // of the current file
}

func (w *treeWatcher) Read(name string, done, total int64) error {
	w.left = total - done
	return w.progress.Of(w.ctx, "reading "+name)(done, total)
}

func (w *treeWatcher) Keep(bytes int) error {
	const stat = 76 // the rest of a node in a snapshot, so that the estimate is in the unit of left
	if !w.load.Add(bytes + stat) {
		return w.load.Err(w.left)
	}
	return nil
}

// ExportTree writes the tree of a store into an empty directory, as a dataDir of ZooKeeper. It returns the size of the snapshot.
func ExportTree(ctx context.Context, st *store.Store, dir string, progress datadir.Progress) (int64, error) {
	size, err := zkfile.Export(dir, st.Tree(), st.TreeTimeouts(), func(to io.Writer) io.Writer {
		return &Counted{Context: ctx, To: to, Progress: func(n int64) { progress("writing", n, 0) }}
	}, &treeWatcher{ctx: ctx, progress: progress})
	if err != nil {
		return 0, err
	}
	return size, errors.Join(cli.SyncDir(filepath.Join(dir, zkfile.Folder)), cli.SyncDir(dir))
}
