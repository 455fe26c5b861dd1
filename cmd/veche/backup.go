package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"veche/internal/consensus/progress"
	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/repair"
	"veche/internal/daemon/server"
	"veche/internal/protocols/etcdimport"
	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/service/memory"
	"veche/internal/state/store"
)

const backupLong = `Write all keys of a running cluster to FILE, with everything that any member has
acknowledged. The cluster needs a leader, and keeps working meanwhile. FILE
appears only when it is complete and its checksum is right. It contains the keys in plain
text, so protect it as you protect the keys. Values that are damaged on every member are
left out, and listed. The nodes of ZooKeeper's clients are included, but not with --format etcd.

With --allow-stale, a member that knows no leader sends what it has. FILE then records
that it may lack the latest writes.

With --check no cluster is asked: FILE is read as a server would read it, and its contents
are summed up. FILE may then be compressed with gzip, as may the backup of --from.

veche restore starts a new cluster from FILE. With --format etcd, FILE is a snapshot for
etcdutl snapshot restore, with the same revisions, history, leases, users and roles; that
needs twice the size of FILE beside it for a while. --from converts a backup instead of asking a cluster.

With --format zookeeper, FILE is a new directory: a dataDir with all nodes, from which
ZooKeeper starts. It lacks the keys.

FILE and the backup of --from may be pipes, or - for standard output and input. Messages
then go to standard error. A pipe gets ZooKeeper's directory as a tar archive.

etcdctl snapshot save receives etcd's format from a server that was called as etcd, and
otherwise Veche's.`

// backupCall is what veche backup is told.
type backupCall struct {
	memberCall
	file      string
	overwrite bool
	check     bool
	output    string
	format    string
	source    string // a backup to convert; empty if a cluster is asked

	allowStale bool

	scratch string          // the directory of the files that are being written; empty if there are none
	lost    []store.ValueID // that the received backup lacks
	tree    bool            // the backup has ZooKeeper's tree
	stale   bool            // it may lack acknowledged writes
}

func backupCommand() *cobra.Command {
	var b backupCall
	cmd := &cobra.Command{
		Use: "backup FILE", Short: "Write the keys of a running cluster to a file, or check such a file", Long: backupLong, Args: namedArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			b.file, b.source = cli.DashAs(cli.Stdout, args[0]), cli.DashAs(cli.Stdin, b.source)
			if b.output != "text" && b.output != "json" {
				return cli.Usagef("-o is %q; it must be text or json", b.output)
			}
			switch {
			case b.format != "veche" && b.format != "etcd" && b.format != "zookeeper":
				return cli.Usagef("--format is %q; it must be veche, etcd or zookeeper", b.format)
			case b.source != "" && (b.format == "veche" || b.check):
				return cli.Usagef("--from converts a backup to another format; use it with --format etcd or zookeeper, and without --check")
			case b.format == "zookeeper" && (b.overwrite || b.check):
				return cli.Usagef("--format zookeeper makes a new directory; use it without --overwrite and --check")
			}
			ctx, stop := interruptible(cmd)
			defer stop()
			memory.Enforce()
			if b.check {
				b.file = cli.DashAs(cli.Stdin, args[0])
				return b.show(ctx)
			}
			save, outcome := b.save, "was not written"
			if cli.IsStream(b.file) {
				save, outcome = b.send, "has not got the whole backup"
			} else if b.format == "zookeeper" {
				save = b.saveTree
			}
			err := save(ctx)
			if ctx.Err() != nil && cmd.Context().Err() == nil {
				return cli.Failf("interrupted; %s %s", b.file, outcome)
			}
			return err
		},
	}
	b.flags(cmd)
	cmd.Flags().BoolVar(&b.overwrite, "overwrite", false, "replace FILE if it exists")
	cmd.Flags().BoolVar(&b.allowStale, "allow-stale", false, "without a leader, save what one member has")
	cmd.Flags().BoolVar(&b.check, "check", false, "read FILE, and show what it contains")
	cmd.Flags().StringVar(&b.format, "format", "veche", "of FILE: veche, etcd for etcdutl snapshot restore, or zookeeper")
	cmd.Flags().StringVar(&b.source, "from", "", "with --format etcd or zookeeper: a backup to convert")
	cmd.Flags().StringVarP(&b.output, "output", "o", "text", "with --check: text or json")
	return cmd
}

// save writes the backup to a temporary file, and renames it once it is whole.
func (b *backupCall) save(ctx context.Context) error {
	if err := b.vacant(); err != nil {
		return err
	}
	target := cli.FollowLinks(b.file)
	part := target + ".part"
	b.scratch = filepath.Dir(target)
	if info, err := os.Lstat(part); err == nil && !info.Mode().IsRegular() {
		return cli.Usagef("%s is not a plain file, and its name is needed while %s is written; name another file", part, b.file)
	}
	if source, err := os.Stat(b.source); err == nil {
		if other, err := os.Stat(part); err == nil && os.SameFile(source, other) {
			return cli.Usagef("%s would be overwritten while %s is written; name another file", b.source, b.file)
		}
	}
	f, err := os.OpenFile(part, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return cli.DiskError(cli.PlainPathError(err), b.scratch, fmt.Sprintf("%s cannot be written", part))
	}
	defer os.Remove(part) // unless it has another name by then
	defer f.Close()
	text, err := b.fill(ctx, f)
	if err != nil {
		return err
	}
	if err = errors.Join(f.Sync(), f.Close()); err == nil {
		if err := b.vacant(); err != nil { // it may have come meanwhile
			return err
		}
		err = errors.Join(os.Rename(part, target), cli.SyncDir(b.scratch))
	}
	if err != nil {
		return cli.DiskError(err, b.scratch, b.file+" cannot be written")
	}
	b.report(text)
	return nil
}

// report prints the description of a backup that was written, and what it lacks.
func (b *backupCall) report(text string) {
	fmt.Fprintf(b.out, "%s: %s\n%s", b.file, text, repair.LostText(b.lost))
	fmt.Fprint(b.progress, repair.StaleText(b.stale))
	if b.tree && b.format == "etcd" {
		fmt.Fprintf(b.progress, "warning: %s lacks ZooKeeper's nodes and sessions, since etcd's format has no place for them; a backup without --format etcd keeps them\n", b.file)
	} else if b.tree {
		fmt.Fprintln(b.out, "it also has ZooKeeper's nodes, whatever their ACLs say")
	}
}

// fill writes the backup to f, and describes it.
func (b *backupCall) fill(ctx context.Context, f *os.File) (string, error) {
	if b.source != "" {
		size, err := b.convert(ctx, b.source, f)
		return fmt.Sprintf("%s, all keys of %s", cli.SizeText(uint64(size)), b.source), err
	}
	k, size, err := b.receiveFile(ctx, f)
	if err == nil && b.format == "etcd" {
		size, err = b.convert(ctx, f.Name(), f)
	}
	if err != nil {
		return "", err
	}
	return receivedText(k, size), nil
}

func receivedText(k *server.Backup, size int64) string {
	return fmt.Sprintf("%s, all keys of cluster %s up to entry %d, from %s", cli.SizeText(uint64(size)), k.Cluster, k.Index, view.NameOrID(k.From.Name, k.From.ID))
}

// vacant refuses a file that exists.
func (b *backupCall) vacant() error {
	switch info, err := os.Stat(b.file); {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return cli.Usagef("%s cannot be looked at: %v", b.file, cli.PlainPathError(err))
	case info.IsDir():
		return cli.Usagef("%s is a directory; name a file in it", b.file)
	case !info.Mode().IsRegular():
		return cli.Usagef("%s is no longer a plain file", b.file)
	case !b.overwrite:
		return cli.Usagef("%s exists; name another file, or pass --overwrite", b.file)
	}
	return nil
}

// receiveFile is receive for an empty file.
func (b *backupCall) receiveFile(ctx context.Context, to *os.File) (*server.Backup, int64, error) {
	return b.receive(ctx, to, func(error) error { return errors.Join(to.Truncate(0), seekStart(to)) })
}

// stranded reports whether a member has neither a data directory nor a leader. Its backup is stale, which servers
// of ff59c225 do not record. They have today's feature level, so nothing else tells them apart.
func (b *backupCall) stranded(ctx context.Context, endpoint string) bool {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	v := view.Fetch(ctx, endpoint)
	return v.Judges() && v.LeaderID == "" && v.Report.Progress.Cause == progress.Deleted.String()
}

// noLeaderText returns why a member without a leader has sent no backup, and what to do.
func (b *backupCall) noLeaderText() string {
	advice := "or pass --allow-stale to save what one member has"
	if b.allowStale {
		advice = "since this one may be too old for --allow-stale"
	}
	return "no member leads, so it is not certain what the cluster has acknowledged; start the missing members, " +
		advice + ". If a majority is lost for good, the data directory of each survivor is a copy: veche recover"
}

// receive asks one member after the other for a backup, and checks it on its way. After each failure
// it calls undo, which takes back what was written, or ends the attempts with an error.
func (b *backupCall) receive(ctx context.Context, to io.Writer, undo func(cause error) error) (*server.Backup, int64, error) {
	if _, err := b.look(ctx); err != nil { // also that all are of one cluster
		return nil, 0, err
	}
	var causes []string
	for left := slices.Clone(b.asked); len(left) > 0; left = left[1:] {
		endpoint := left[0]
		r := &arriving{b: b, line: progressLine{to: &b.memberCall, name: b.file}}
		k, err := r.from(ctx, endpoint, to)
		r.line.end()
		switch {
		case err == nil && r.disk == nil:
			b.stale = k.Stale || b.stranded(ctx, endpoint)
			return k, r.size, nil
		case ctx.Err() != nil, r.disk != nil:
			return nil, 0, b.unwritten(cmp.Or(r.disk, err))
		}
		cause := endpoint + ": " + view.ChangeText(err)
		if errors.Is(err, rpctypes.ErrGRPCNoLeader) {
			cause = b.noLeaderText() + b.findingsAt(ctx, endpoint)
		}
		if !slices.Contains(causes, cause) {
			if causes = append(causes, cause); status.Code(err) == codes.DataLoss { // the next backup records that loss
				left = append(left, endpoint)
			}
		}
		if err := undo(errors.New(cause)); err != nil {
			return nil, 0, err
		}
	}
	return nil, 0, cli.Failf("no backup was written: %s", strings.Join(causes, "; "))
}

func seekStart(f *os.File) error { _, err := f.Seek(0, io.SeekStart); return err }

// arriving is a backup on its way.
type arriving struct {
	b      *backupCall
	stream pb.Maintenance_SnapshotClient
	rest   []byte
	size   int64
	began  time.Time
	idle   *time.Timer // cuts the stream off
	disk   error       // of the file that it goes to
	line   progressLine
}

func (a *arriving) from(ctx context.Context, endpoint string, to io.Writer) (*server.Backup, error) {
	conn, err := cli.Dial(ctx, endpoint)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	a.idle = time.AfterFunc(a.b.timeout, func() { cancel(errSilent) })
	defer a.idle.Stop()
	a.began = time.Now()
	if a.b.allowStale {
		ctx = metadata.AppendToOutgoingContext(ctx, api.AllowStaleKey, "true")
	}
	if a.stream, err = pb.NewMaintenanceClient(conn).Snapshot(ctx, &pb.SnapshotRequest{}); err == nil {
		var k *server.Backup
		if k, err = server.OpenBackup(io.TeeReader(a, diskWriter{to, &a.disk})); err == nil {
			if a.b.lost, a.b.tree, err = service.LostIn(k); err == nil {
				return k, nil
			}
		}
	}
	if context.Cause(ctx) == errSilent {
		err = errSilent
	}
	return nil, err
}

var errSilent = errors.New("it has stopped sending")

// diskWriter remembers an error, to tell it from one of the network.
type diskWriter struct {
	io.Writer
	failed *error
}

func (d diskWriter) Write(p []byte) (int, error) {
	n, err := d.Writer.Write(p)
	if err != nil {
		*d.failed = err
	}
	return n, err
}

// Read returns what the member sends, and shows how much it is if it takes long.
func (a *arriving) Read(p []byte) (int, error) {
	for len(a.rest) == 0 {
		a.idle.Reset(a.b.timeout)
		r, err := a.stream.Recv()
		a.idle.Stop() // a slow reader or disk is not the member's silence
		if err != nil {
			return 0, err
		}
		a.rest = r.GetBlob()
		a.size += int64(len(a.rest))
		if took := time.Since(a.began); took > backupQuiet {
			a.line.show(fmt.Sprintf("arrives, %s at %s/s", cli.SizeText(uint64(a.size)), cli.SizeText(uint64(float64(a.size)/took.Seconds()))))
		}
	}
	n := copy(p, a.rest)
	a.rest = a.rest[n:]
	return n, nil
}

// show checks a backup and prints what it holds.
func (b *backupCall) show(ctx context.Context) error {
	steps := newStepLine(&b.memberCall, b.file)
	dirs := []string{filepath.Dir(b.file), os.TempDir()}
	if cli.IsStream(b.file) {
		dirs = dirs[1:]
	}
	path, remove, err := repair.Unpack(ctx, b.file, steps.step, dirs...)
	defer remove()
	if steps.end(); err != nil {
		return err
	}
	if etcdimport.Is(path) {
		return b.showEtcd(ctx, path)
	}
	if repair.IsArchive(path) {
		return cli.Usagef("%s is a tar archive; to check ZooKeeper's files, restore them into a spare directory", b.file)
	}
	steps = newStepLine(&b.memberCall, b.file)
	head, c, lost, err := repair.CheckBackup(ctx, b.file, path, steps.step)
	steps.end()
	if err != nil {
		return err
	}
	if b.output == "json" {
		return b.showJSON(struct {
			server.BackupHead
			server.BackupContents
			Lost []lostValue `json:"lost,omitempty"`
		}{head, c, lostValues(lost)})
	}
	fmt.Fprintf(b.out, "%s is whole\n%s%s", b.file, repair.BackupText(&head, &c), repair.LostText(lost))
	fmt.Fprint(b.out, repair.StaleText(head.Stale))
	return nil
}

// A lostValue is a value that a backup lacks. Its key is in base64.
type lostValue struct {
	Key      []byte `json:"key"`
	Revision int64  `json:"revision"`
}

func lostValues(ids []store.ValueID) (list []lostValue) {
	for _, id := range ids {
		list = append(list, lostValue{id.Key(), int64(id.Revision())})
	}
	return list
}

func (b *backupCall) showJSON(v any) error {
	enc := json.NewEncoder(b.out)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}
