package repair

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/cli/view"
	"veche/internal/daemon/datadir"
	"veche/internal/daemon/server"
	"veche/internal/service"
	"veche/internal/service/memory"
	"veche/internal/state/store"
	"veche/internal/state/values/scratch"
)

// openBackup opens a backup file, whose bytes are at path, and reads its head. Reading it is reported, which may end it.
func openBackup(file, path string, report func(done, total int64) error) (*os.File, *server.Backup, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, cli.Usagef("%s cannot be read: %v", file, cli.PlainPathError(err))
	}
	in := &datadir.MeteredReader{Reader: f, Report: report}
	if info, err := f.Stat(); err == nil {
		in.Total = info.Size()
	}
	k, err := server.OpenBackup(in)
	if err != nil {
		f.Close()
		return nil, nil, Unusable(file, err)
	}
	return f, k, nil
}

// CheckBackup reads a whole backup file, whose bytes are at path, as a server would that starts with it.
func CheckBackup(ctx context.Context, file, path string, progress datadir.Progress) (head server.BackupHead, c server.BackupContents, lost []store.ValueID, err error) {
	head, st, err := readBackup(file, path, scratch.None{}, progress.Of(ctx, "checking"))
	if err != nil {
		return head, c, nil, err
	}
	return head, service.Contents(st), st.Lost().IDs(), nil
}

// readBackup returns the head and the store of a backup file. Most of its large values are in to.
func readBackup(file, path string, to store.Values, report func(done, total int64) error) (head server.BackupHead, _ *store.Store, _ error) {
	f, k, err := openBackup(file, path, report)
	if err != nil {
		return head, nil, err
	}
	defer f.Close()
	st, err := service.ReadState(k.Base(), k, to)
	if err != nil {
		return head, nil, Unusable(file, err)
	}
	return k.BackupHead, st, nil
}

// ClusterOf returns the id by which etcd's API shows the cluster of a backup, or 0 if it names none.
func ClusterOf(h *server.BackupHead) uint64 {
	id, _ := strconv.ParseUint(h.Cluster[:min(16, len(h.Cluster))], 16, 64)
	return id
}

// LoadBackup returns the store in a backup file, whose bytes are at path, and its head. Most of its large values are in to.
func LoadBackup(ctx context.Context, file, path string, to store.Values, progress datadir.Progress) (*store.Store, *server.BackupHead, error) {
	head, st, err := readBackup(file, path, to, progress.Of(ctx, "loading the backup"))
	return st, &head, err
}

// BackupText describes a backup.
func BackupText(h *server.BackupHead, c *server.BackupContents) string {
	tree := ""
	if c.Tree.Nodes > 0 {
		tree = "  ZooKeeper " + TreeText(c.Tree) + "; a restore expires the sessions\n"
	}
	return fmt.Sprintf("  made      %s, by %s (%s)\n  cluster   %s, up to entry %d of term %d\n  holds     %s keys at revision %d, %s in all\n",
		h.Made.Format(time.RFC3339), view.NameOrID(h.From.Name, h.From.ID), cli.Printable(h.Version), cli.Printable(h.Cluster), h.Index, h.Term, cli.Grouped(uint64(c.Keys)), c.Revision, cli.SizeText(uint64(c.Size))) + tree
}

// StaleText returns the warning about a stale backup, or "" for another one.
func StaleText(stale bool) string {
	if !stale {
		return ""
	}
	return "warning: this backup may lack the latest writes, since its member knew no leader; " +
		"if other members have survived, use the newest of their backups\n"
}

// Unusable returns the error for a backup file that could not be read.
func Unusable(file string, err error) error {
	if errors.Is(err, context.Canceled) {
		return cli.Failf("interrupted; nothing was written")
	}
	if errors.Is(err, memory.ErrTooLarge) {
		return cli.Failf("%s cannot be used here: %v. Nothing was written. Like a server, this command keeps all keys in memory; "+
			"raise its limit, or run it on a larger machine, such as the server's", file, err)
	}
	if failed, ok := errors.AsType[*os.PathError](err); ok && errors.Is(err, scratch.ErrFile) {
		return cli.DiskError(err, filepath.Dir(failed.Path), "nothing was written")
	}
	return cli.Failf("%s cannot be used: %v", file, cli.PlainPathError(err))
}

// Counted writes until a context ends, and reports how many bytes it has written.
type Counted struct {
	Context  context.Context
	To       io.Writer
	Progress func(int64)
	n        int64
}

func (c *Counted) Write(p []byte) (int, error) {
	if err := c.Context.Err(); err != nil {
		return 0, err
	}
	n, err := c.To.Write(p)
	c.n += int64(n)
	c.Progress(c.n)
	return n, err
}
