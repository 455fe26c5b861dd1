package repair

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"veche/host"
	"veche/internal/consensus/replica"
	"veche/internal/consensus/reserve"
	"veche/internal/consensus/survivor"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/rules/founding/successor"
	"veche/internal/state/store"
	"veche/internal/state/values"
	"veche/internal/state/values/engine"
	"veche/internal/sys/secure"
	"veche/raft"
	"veche/wal"
)

// Recovery is the data directory of a survivor, and what is to become of it.
type Recovery struct {
	Dir, To  string // To: where the new directory goes; empty: in the place of Dir
	DryRun   bool
	Yes      bool
	Bump     RevisionBump
	In       io.Reader
	Out      io.Writer
	Progress datadir.Progress

	Rename func(from, to string) error // os.Rename, but in tests

	Force  bool // it recovers even a lone voter whose data are whole, since they may be an old copy
	id     wal.Identity
	disk   raft.Restored
	config raft.Configuration // the latest of the log
	self   raft.Member

	fs     *datadir.MeteredFS
	values values.Verified // that the snapshot refers to
}

// Run recovers the directory, or finishes a recovery that was interrupted.
func (r *Recovery) Run(ctx context.Context) error {
	r.Dir = filepath.Clean(r.Dir)
	if done, err := r.resume(); done || err != nil {
		return err
	}
	log, err := r.open(ctx)
	if err != nil {
		return err
	}
	defer log.Close() // until then no server starts in the directory
	if err := r.examine(ctx, log); err != nil {
		return err
	}
	if err := r.checkWorkFolders(); err != nil {
		return err
	}
	if err := r.Bump.check(r.Out, r.lastStart(log)); err != nil {
		return err
	}
	r.explain(log.Salvaged(), r.snapshotHead(log).Tree || changesTree(r.disk.Entries))
	if r.DryRun {
		return nil
	}
	if err := r.ask(); err != nil {
		return err
	}
	fresh := cmp.Or(r.To, filepath.Join(r.Dir, datadir.FreshName))
	if !r.Force { // a server takes the signals itself
		var stop func()
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGTERM, os.Interrupt) // not before the question, which it would not end
		defer stop()
	}
	held := reserve.SizeIn(r.Dir)
	if err := r.write(ctx, log, fresh); err != nil {
		if r.To == "" {
			_ = os.RemoveAll(fresh) // or the next attempt does
			reserve.Replace(r.Dir, held, func() int64 { free, _ := engine.Space(r.Dir); return free })
		}
		if ctx.Err() != nil {
			return ErrInterrupted
		}
		what := "the new data directory cannot be written, and the old one is as it was"
		if r.To == "" {
			what += "; veche recover --to writes it elsewhere"
		}
		return cli.DiskError(err, cmp.Or(r.To, r.Dir), what)
	}
	if r.To != "" {
		if err := datadir.Inherit(r.To, r.Dir); err != nil {
			return cli.DiskError(err, r.To, "the new data directory is not complete; move it away, and run the command again")
		}
		return r.done(r.To, r.Dir)
	}
	return r.swap()
}

var ErrInterrupted = cli.Failf("interrupted; nothing was changed")

// open reads the survivor's log.
func (r *Recovery) open(ctx context.Context) (*wal.Log, error) {
	if err := datadir.Check(r.Dir); err != nil {
		return nil, err
	}
	id, found, err := wal.ReadIdentity(wal.OS(), r.Dir)
	switch {
	case err != nil:
		return nil, cli.Failf("%v", err)
	case !found:
		return nil, cli.Usagef("%s is not a server's data directory: it has no identity%s", r.Dir, dataDirsIn(r.Dir))
	}
	if r.id = id; datadir.IsFormat2(id) {
		r.id.Token = datadir.UnknownToken
	}
	r.fs = &datadir.MeteredFS{FS: hiding{datadir.WithValues(wal.OS()), spared}, Report: r.Progress.Of(ctx, "checking the snapshot")}
	log, err := wal.Read(r.fs, r.Dir)
	if err != nil {
		return nil, &cli.Error{Code: datadir.ExitCode(err), Text: err.Error()}
	}
	if ctx.Err() != nil { // the reads that have failed for that look like damage
		log.Close()
		return nil, ErrInterrupted
	}
	return log, nil
}

// dataDirsIn returns a text that names the data directories below dir.
func dataDirsIn(dir string) string {
	found, _ := filepath.Glob(filepath.Join(dir, "*", "identity"))
	if len(found) == 0 {
		return ""
	}
	for k := range found {
		found[k] = filepath.Dir(found[k])
	}
	return "; there are " + strings.Join(found, ", ")
}

// examine reads what the survivor has, and refuses what needs no recovery or has
// nothing to give.
func (r *Recovery) examine(ctx context.Context, log *wal.Log) error {
	r.disk = log.Restored(datadir.Group)
	r.config, _ = survivor.Configuration(&r.disk)
	last, _ := survivor.Last(&r.disk)
	if last == 0 {
		why := "it has not received any data from its cluster yet"
		if err := log.Salvaged(); err != nil {
			why = "nothing can be read of it: " + err.Error()
		}
		return cli.Failf("%s has nothing to begin with, since %s; recover another member, or restore a backup: veche restore. "+
			"If there is neither, keep the old directories, and found a new cluster in empty ones", r.Dir, why)
	}
	if survivor.Embedded(r.id.Token, &r.disk) {
		return cli.Usagef("%s belongs to a program that embeds the library; call veche.Recover there, or restore a backup into a new cluster", r.Dir)
	}
	if err := r.checkValues(ctx, log); err != nil {
		return err
	}
	member := false
	if r.self, member = r.config.Member(r.id.Member); !member {
		r.self = raft.Member{ID: r.id.Member, Name: r.id.Name}
	}
	alone := member && len(r.config.Voters) == 1 && r.config.Voters[0] == r.self.ID && len(r.config.Outgoing) == 0
	whole := alone && log.Salvaged() == nil && r.disk.Hard.Standing == raft.Admitted && !r.Force
	if v := &r.values; whole && v.Damaged > 0 {
		return cli.Usagef("%s is the only voter of its cluster, and its log is whole, so there is nothing to recover. These values are damaged:\n%s"+
			"Start it with veche serve. It serves all other keys, and these once they are put again.", r.self.Name, listValues(v.First, v.Damaged))
	}
	if whole {
		return cli.Usagef("%s is the only voter of its cluster, and its data is whole, so there is nothing to recover; start it with veche serve. "+
			"If the directory is an old copy, add --force-new-cluster and remove any file called %s there, so that revisions and tokens do not fall", r.self.Name, datadir.ForcedName)
	}
	return nil
}

// explain says what is kept, what may be lost, and who is dropped.
func (r *Recovery) explain(damage error, tree bool) {
	last, term := survivor.Last(&r.disk)
	sure := max(r.disk.Snapshot.Index, r.disk.Commit)
	say := func(what, format string, args ...any) {
		fmt.Fprintf(r.Out, "  %-33s %s\n", what, fmt.Sprintf(format, args...))
	}
	fmt.Fprintf(r.Out, "%s, id %x, of cluster %x\n", r.self.Name, uint64(r.self.ID), r.disk.Hard.Cluster[:])
	fmt.Fprintf(r.Out, "its log ends with entry %d of term %d\n\n", last, term)
	if sure > 0 {
		say("kept, and committed for certain", "up to entry %d", sure)
	}
	if last > sure {
		say("kept, perhaps never committed", "from entry %d on: a client may have been told of them, or of their failure", sure+1)
	}
	if tree {
		say("ZooKeeper's tree", "its nodes are kept; all sessions expire, and their ephemeral nodes go after their timeouts")
	}
	if damage != nil {
		say("damaged", "%v", damage)
	}
	var dropped []string
	for _, m := range r.config.Members {
		if m.ID != r.self.ID {
			dropped = append(dropped, fmt.Sprintf("%s (%x, %s)", m.Name, uint64(m.ID), m.PeerAddr))
		}
	}
	if len(dropped) > 0 {
		say("lost", "whatever the lost members acknowledged after entry %d", last)
		say("dropped members", "%s", strings.Join(dropped, ", "))
	}
	switch {
	case r.disk.Hard.Standing == raft.Removed:
		say("beware", "%s had been removed from its cluster, and lacks everything that was written afterwards", r.self.Name)
	case slices.Contains(r.config.Learners, r.self.ID):
		say("beware", "%s was a learner, which may be far behind the voters", r.self.Name)
	}
	fmt.Fprintln(r.Out)
	r.explainValues()
}

// ask has a person confirm.
func (r *Recovery) ask() error {
	if r.Yes {
		return nil
	}
	question := "Are the dropped members lost for good, and no other survivor has more?"
	if len(r.config.Members) < 2 {
		question = "Go on with what is left?"
	}
	fmt.Fprint(r.Out, question+" Type yes to go on: ")
	line, err := bufio.NewReader(r.In).ReadString('\n')
	if strings.TrimSpace(line) == "yes" {
		return nil
	}
	fmt.Fprintln(r.Out)
	if err != nil {
		return cli.Usagef("nothing was changed; pass --yes to confirm without being asked")
	}
	return cli.Failf("nothing was changed")
}

// write makes the new data directory: the snapshot with its values, all entries, and behind them
// the new configuration and the commands that raise the revision. Most of the cluster's id
// follows from the new directory, so two survivors that are recovered by mistake do
// not take each other for members.
func (r *Recovery) write(ctx context.Context, old *wal.Log, dir string) error {
	if r.To == "" { // there may be something of an attempt that was cut off, and the copy may need the reserve's space
		if err := errors.Join(os.RemoveAll(dir), os.RemoveAll(filepath.Join(r.Dir, reserve.Name)), os.RemoveAll(filepath.Join(r.Dir, datadir.ReadyName))); err != nil {
			return err
		}
	}
	terms, revisions := successor.Ahead(r.revision(old), datadir.DateOf(r.lastStart(old)), datadir.DateOf(time.Now()))
	revisions = r.Bump.atLeast(revisions, r.Out)
	term := survivor.Term(&r.disk)
	if term > survivor.ForgedTerm {
		return fmt.Errorf("its log has entries of term %d, which no election reaches; restore a backup instead: veche restore", term)
	}
	boot := max(datadir.BootNow(), old.Boot())
	r.fs.ReportTo(r.Progress.Of(ctx, "copying the snapshot"))
	opt := wal.Options{Random: datadir.Random64, Boot: boot, Conversion: r.conversion(), Beside: func() error { return r.copyValues(ctx, dir) }}
	return old.Rewrite(dir, r.id, opt, func(_ raft.GroupID, _ *raft.Restored, disk raft.Incarnation) raft.Write {
		r.self.Incarnation = disk
		return successor.Recovered(&r.disk, r.self, term+terms, boot, revisions)
	})
}

// revision estimates the survivor's revision without loading its data.
func (r *Recovery) revision(log *wal.Log) store.Revision {
	return successor.Raised(r.disk.Entries, r.disk.Snapshot.Index) + r.snapshotHead(log).Revision
}

// snapshotHead returns the head of the survivor's snapshot, or zero.
func (r *Recovery) snapshotHead(log *wal.Log) (head store.SnapshotHead) {
	if r.disk.Snapshot.Index == 0 || datadir.IsFormat2(r.id) { // that release has never raised the revision
		return head
	}
	file, err := log.OpenSnapshot(datadir.Group, r.disk.Snapshot.Index)
	if err != nil {
		return head // checkValues has read it, and copying it fails too
	}
	defer file.Close()
	state, _ := replica.StateIn(file)
	head, _, _ = store.ScanSnapshot(state)
	return head
}

// Audit logs that a cluster begins again from a directory that was recovered or restored.
func Audit(entries []raft.Entry, log *slog.Logger) {
	if isUnserved(entries) {
		log.Info("audit", "who", "a user of this machine", "role", secure.Operator.String(), "from", "", "what", "veche recover or veche restore", "outcome", "done")
	}
}

// isUnserved reports whether a log ends with the command that raises the revision. No server has run there yet if so.
func isUnserved(entries []raft.Entry) bool {
	if len(entries) == 0 || entries[len(entries)-1].Kind != raft.EntryCommand {
		return false
	}
	command, err := host.Command(entries[len(entries)-1].Data)
	if err != nil {
		return false
	}
	c, err := store.Decode(command)
	return err == nil && c.Raise != nil
}

// resume finishes a recovery that was cut off while the files changed places.
func (r *Recovery) resume() (bool, error) {
	if r.To != "" || !datadir.HalfRecovered(r.Dir) {
		return false, nil
	}
	lock, err := wal.OS().Lock(filepath.Join(r.Dir, "LOCK"))
	if err != nil {
		return false, cli.Usagef("%s is in use by another process: %v", r.Dir, err)
	}
	defer lock.Close()
	for _, name := range workFolders {
		if id, found, err := wal.ReadIdentity(wal.OS(), filepath.Join(r.Dir, name)); err == nil && found {
			r.id = id
		}
	}
	if r.DryRun {
		fmt.Fprintf(r.Out, "a recovery was interrupted; without --dry-run, this command finishes it\n")
		return true, nil
	}
	fmt.Fprintf(r.Out, "resuming a recovery that was interrupted\n")
	return true, r.swap()
}

// swap puts the new files in the place of the old ones. It goes on where it was cut off.
func (r *Recovery) swap() error {
	fresh, ready := filepath.Join(r.Dir, datadir.FreshName), filepath.Join(r.Dir, datadir.ReadyName)
	kept := r.keptDir()
	_, err := os.Lstat(ready)
	if err != nil {
		if err = os.MkdirAll(kept, 0o700); err == nil {
			err = r.move(r.Dir, kept, "identity", "")
		}
		if err == nil {
			err = errors.Join(r.Rename(fresh, ready), cli.SyncDir(r.Dir))
		}
	}
	if err == nil {
		err = r.move(ready, r.Dir, "", "identity")
	}
	if err == nil {
		_, _ = os.Remove(filepath.Join(ready, "LOCK")), os.Remove(ready) // it stays if it has other files
		err = cli.SyncDir(r.Dir)
	}
	if err != nil {
		return cli.DiskError(err, r.Dir, "the recovery is not complete; run the same command once more")
	}
	return r.done(r.Dir, kept)
}

// keptDir returns where the old files go: the first folder that has no identity yet, or
// the one before it if theirs has gone there already.
func (r *Recovery) keptDir() string {
	there := func(dir string) bool { _, err := os.Lstat(filepath.Join(dir, "identity")); return err == nil }
	kept, before := filepath.Join(r.Dir, datadir.KeptName), ""
	for n := 2; there(kept); n++ {
		kept, before = filepath.Join(r.Dir, fmt.Sprintf("%s-%d", datadir.KeptName, n)), kept
	}
	if there(r.Dir) {
		return kept
	}
	return before
}

// move moves the files of one data directory to another, durably, one of them before
// all others or after them.
func (r *Recovery) move(from, to, first, last string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	move := func(names ...string) error {
		for _, name := range names {
			if err := r.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
				return err
			}
		}
		return errors.Join(cli.SyncDir(to), cli.SyncDir(from))
	}
	var others []string
	for _, e := range entries {
		if name := e.Name(); datadir.OwnFile(name) && name != first && name != last {
			others = append(others, name)
		}
	}
	if first != "" {
		err = move(first)
	}
	if err == nil {
		err = move(others...)
	}
	if err == nil && last != "" {
		err = move(last)
	}
	return err
}

// done says what to do next.
func (r *Recovery) done(dir, kept string) error {
	if r.Force {
		_, err := fmt.Fprintf(r.Out, "the old files are kept in %s\n", kept)
		return err
	}
	fmt.Fprintf(r.Out, `%s is a cluster of one now
  the new data   %s
  the old, kept  %s
Start the server with the command line that it had, and with %s.
%s`, r.id.Name, dir, kept, cli.FlagText("data-dir", dir), othersJoin(cmp.Or(r.self.ClientAddr, "ITS-CLIENT-ADDRESS")))
	return nil
}

// othersJoin returns a text about how a cluster of one grows again.
func othersJoin(client string) string {
	return fmt.Sprintf(`The other servers join it, each with an empty data directory, and with --tls if this one has keys:
  veche serve --name NAME --data-dir DIR --listen-peer ADDRESS --join %s
Voters of veche elect need only their usual command, with the list of the machines that are to vote.
`, client)
}
