package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/repair"
	"veche/internal/daemon/server"
	"veche/internal/protocols/etcdfile"
	"veche/internal/protocols/etcdimport"
	"veche/internal/service"
	"veche/internal/state/values/scratch"
)

// unhashedStream begins the refusal of a snapshot without a hash from a pipe. Pipes are often cut at the end of a page.
const unhashedStream = "%s cannot be used: it ends without etcd's hash, so it may have been cut. If it is a copy of member/snap/db, "

// convert replaces the contents of a file by a backup in etcd's format, compares the two, and
// returns the size. The backup may be in the same file.
func (b *backupCall) convert(ctx context.Context, backup string, to *os.File) (int64, error) {
	steps := newStepLine(&b.memberCall, b.file)
	defer steps.end()
	path, remove, err := repair.Unpack(ctx, backup, steps.step, b.scratch)
	defer remove()
	if err != nil {
		return 0, err
	}
	if etcdimport.Is(path) {
		return 0, cli.Usagef("%s has etcd's format already", backup)
	}
	steps.step("loading the backup", 0, 0)
	large := scratch.New(b.scratch)
	defer large.Close()
	st, head, err := repair.LoadBackup(ctx, backup, path, large, steps.step)
	if remove(); err != nil {
		return 0, err
	}
	b.tree, b.stale = st.Tree() != nil, b.stale || head.Stale
	snapshot, err := etcdfile.New(st, etcdfile.OriginOf(repair.ClusterOf(head), head.Members, b.stale))
	if err != nil {
		return 0, cli.Failf("%s was not written: %v", b.file, err)
	}
	out := bufio.NewWriterSize(&repair.Counted{Context: ctx, To: to, Progress: func(n int64) { steps.step("writing", n, snapshot.Size()) }}, convertPiece)
	if err = errors.Join(to.Truncate(0), seekStart(to)); err == nil {
		err = snapshot.Write(out)
	}
	if err == nil {
		err = out.Flush()
	}
	if err != nil {
		return 0, b.unwritten(err)
	}
	large.Close()
	written, err := etcdimport.Open(ctx, to.Name(), etcdimport.Options{Progress: steps.step})
	if err == nil {
		defer written.Close()
		err = written.Verify(ctx, st)
	}
	if err != nil {
		return 0, cli.Failf("%s was not written, since it does not read back as the backup: %v", b.file, err)
	}
	return snapshot.Size(), nil
}

// showEtcd checks a snapshot of etcd, whose bytes are at path, and prints what it holds.
func (b *backupCall) showEtcd(ctx context.Context, path string) error {
	steps := newStepLine(&b.memberCall, b.file)
	defer steps.end()
	f, err := etcdimport.Open(ctx, path, etcdimport.Options{Progress: steps.step})
	if err != nil {
		return repair.Unusable(b.file, err)
	}
	defer f.Close()
	if !f.Hashed && cli.IsStream(b.file) {
		return cli.Failf(unhashedStream+"check it as a file", b.file)
	}
	st, err := f.Load(ctx, scratch.None{})
	if err != nil {
		return repair.Unusable(b.file, err)
	}
	fmt.Fprint(steps.above(b.progress), etcdWarnings(b.file, &f.Facts))
	if b.output == "json" {
		return b.showJSON(struct {
			server.BackupContents
			Stale bool `json:"stale,omitempty"`
		}{service.Contents(st), f.Stale})
	}
	fmt.Fprintf(b.out, "%s is a snapshot in etcd's format that can be restored\n%s", b.file, repair.StoreText(st))
	return nil
}
