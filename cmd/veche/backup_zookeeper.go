package main

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/repair"
	"veche/internal/protocols/etcdimport"
	"veche/internal/protocols/zkfile"
	"veche/internal/service"
	"veche/internal/state/store"
	"veche/internal/state/values/scratch"
	"veche/internal/state/zkwire"
)

// saveTree writes a dataDir of ZooKeeper under a temporary name, and renames it once it is whole.
func (b *backupCall) saveTree(ctx context.Context) error {
	b.file = filepath.Clean(b.file)
	b.scratch = filepath.Dir(b.file)
	if _, err := os.Lstat(b.file); err == nil {
		return cli.Usagef("%s exists; with --format zookeeper, name a new directory", b.file)
	}
	part, err := os.MkdirTemp(b.scratch, filepath.Base(b.file)+".part-")
	if err != nil {
		return cli.DiskError(cli.PlainPathError(err), b.scratch, b.file+" cannot be written")
	}
	defer os.RemoveAll(part) // unless it has another name by then
	report, err := b.exportTree(ctx, part)
	if err != nil {
		return err
	}
	if err := errors.Join(os.Rename(part, b.file), cli.SyncDir(b.scratch)); err != nil {
		return b.unwritten(err)
	}
	report()
	return nil
}

// archiveTree is exportTree for a tar archive.
func (b *backupCall) archiveTree(ctx context.Context, to io.Writer) (report func(), err error) {
	dir, err := os.MkdirTemp(b.scratch, "")
	if err != nil {
		return nil, b.unwritten(err)
	}
	if report, err = b.exportTree(ctx, dir); err != nil {
		return nil, err
	}
	archive := tar.NewWriter(to)
	if err := errors.Join(archive.AddFS(os.DirFS(dir)), archive.Close()); err != nil {
		return nil, b.unwritten(err)
	}
	return report, nil
}

// exportTree makes an empty directory a dataDir, and returns a function that describes it.
func (b *backupCall) exportTree(ctx context.Context, dir string) (report func(), err error) {
	steps := newStepLine(&b.memberCall, b.file)
	defer steps.end()
	st, err := b.loadForTree(ctx, dir, steps)
	if err != nil {
		return nil, err
	}
	if st.Tree() == nil {
		return nil, cli.Failf("%s was not written: there are no nodes, since no client of ZooKeeper has ever had a session", b.file)
	}
	size, err := repair.ExportTree(ctx, st, dir, steps.step)
	if err != nil {
		return nil, b.unwritten(err)
	}
	return func() { b.reportTree(st, size) }, nil
}

// reportTree prints the description of an export, and what it lacks.
func (b *backupCall) reportTree(st *store.Store, size int64) {
	fmt.Fprintf(b.out, "%s: %s, a dataDir for ZooKeeper with all nodes, whatever their ACLs say\n  holds     %s\n  zxids     go on above %#x\n",
		b.file, cli.SizeText(uint64(size)), repair.TreeText(service.Contents(st).Tree), zkfile.ExportZxid(st.Tree()))
	fmt.Fprint(b.progress, repair.StaleText(b.stale))
	if st.Keys() > 0 {
		fmt.Fprintf(b.progress, "warning: %s lacks the keys of etcd's clients (%s); a backup without --format keeps them\n", b.file, cli.Grouped(uint64(st.Keys())))
	}
	largest, path := 0, ""
	for r := range st.Tree().Records {
		if size := len(r.Path) + len(r.Data); size > largest {
			largest, path = size, r.Path
		}
	}
	if largest > zkwire.FrameMax {
		fmt.Fprintf(b.progress, "warning: the node %.200q has %s. Give ZooKeeper -Djute.maxbuffer=%d or more, or it may not start\n", cmp.Or(path, "/"), cli.SizeText(uint64(largest)), largest+1<<10)
	}
	if st.Tree().HasIPv6() {
		fmt.Fprintln(b.progress, "warning: some ACLs have entries for IPv6. They grant nothing in a ZooKeeper that takes only IPv4 there, such as 3.8.0")
	}
	for r := range st.Tree().Records {
		if r.TTL != 0 {
			fmt.Fprintf(b.progress, "warning: nodes such as %q have a TTL. ZooKeeper deletes them at its start, unless it has extendedTypesEnabled=true\n", r.Path)
			break
		}
	}
}

// loadForTree returns the store of the backup to convert, or of one that it receives into dir. It leaves dir empty.
func (b *backupCall) loadForTree(ctx context.Context, dir string, steps *stepLine) (*store.Store, error) {
	name, path := b.source, filepath.Join(dir, "backup")
	if b.source == "" {
		f, err := os.Create(path)
		if err != nil {
			return nil, cli.DiskError(cli.PlainPathError(err), dir, b.file+" cannot be written")
		}
		defer os.Remove(path)
		defer f.Close()
		if _, _, err := b.receiveFile(ctx, f); err != nil {
			return nil, err
		}
		name = "the backup"
	} else {
		unpacked, remove, err := repair.Unpack(ctx, b.source, steps.step, dir)
		defer remove()
		if path = unpacked; err != nil {
			return nil, err
		}
		if etcdimport.Is(path) {
			return nil, cli.Usagef("%s has etcd's format, which has no nodes of ZooKeeper", b.source)
		}
	}
	st, head, err := repair.LoadBackup(ctx, name, path, scratch.None{}, steps.step)
	b.stale = b.stale || head.Stale
	return st, err
}
