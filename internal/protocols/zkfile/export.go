package zkfile

import (
	"bufio"
	"errors"
	"fmt"
	"hash/adler32"
	"io"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// ExportZxid returns the zxid from which ZooKeeper goes on after a tree. It begins an epoch, and is at least 2³² above the tree's.
// ZooKeeper hangs up on a client that has seen a higher one, for ever and without telling it that its session has expired.
func ExportZxid(t *znode.Tree) int64 { return (epochOf(t.Zxid()) + 2) << 32 }

// Export writes a tree and the timeouts of its sessions into the Folder of a dataDir, and reads them back. It syncs the files.
// watched wraps the writer of the snapshot.
func Export(dir string, t *znode.Tree, timeouts map[int64]int32, watched func(io.Writer) io.Writer, watch Watcher) (size int64, err error) {
	zxid, folder := ExportZxid(t), filepath.Join(dir, Folder)
	if err := os.Mkdir(folder, 0o700); err != nil {
		return 0, err
	}
	for _, name := range []string{currentEpochName, acceptedEpochName} { // ZooKeeper stops if older ones are left beside the snapshot
		if _, err := create(filepath.Join(folder, name), func(w io.Writer) error {
			_, err := fmt.Fprint(w, epochOf(zxid))
			return err
		}); err != nil {
			return 0, err
		}
	}
	f, err := create(filepath.Join(folder, fmt.Sprintf("snapshot.%x", zxid)), func(w io.Writer) error { return writeSnapshot(watched(w), t, timeouts) })
	if err != nil {
		return 0, err
	}
	return f.size, f.compare(t, timeouts, watch)
}

func create(path string, write func(io.Writer) error) (file, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return file{}, err
	}
	if err = write(f); err != nil {
		return file{}, errors.Join(err, f.Close())
	}
	size, err := f.Seek(0, io.SeekCurrent)
	return file{path: path, size: size}, errors.Join(err, f.Sync(), f.Close())
}

// writeSnapshot writes no digest, since only a snapshot without one suits every release and setting of ZooKeeper.
func writeSnapshot(to io.Writer, t *znode.Tree, timeouts map[int64]int32) error {
	sum, out := adler32.New(), bufio.NewWriterSize(to, piece)
	var w zkwire.Writer
	flush := func() error {
		sum.Write(w.Bytes) // it never fails
		_, err := out.Write(w.Bytes)
		w.Bytes = w.Bytes[:0]
		return err
	}
	w.Raw(snapshotMagic)
	w.Int(fileVersion)
	w.Long(-1)
	w.Int(int32(len(timeouts)))
	for _, id := range slices.Sorted(maps.Keys(timeouts)) {
		w.Long(id)
		w.Int(timeouts[id])
	}
	numbers := map[znode.ACL]int64{"": openACL}
	var acls []znode.ACL
	for r := range t.Records {
		if numbers[r.ACL] == 0 {
			acls = append(acls, r.ACL)
			numbers[r.ACL] = int64(len(acls))
		}
	}
	w.Int(int32(len(acls)))
	for _, acl := range acls {
		w.Long(numbers[acl])
		w.ACLs(acl.List())
		if err := flush(); err != nil {
			return err
		}
	}
	for r := range t.Records {
		writeNode(&w, &r, numbers[r.ACL])
		if err := flush(); err != nil {
			return err
		}
	}
	w.Text("/")
	_ = flush() // out keeps the error
	w.Long(int64(sum.Sum32()))
	w.Raw(sealEnd)
	_ = flush()
	return out.Flush()
}

func writeNode(w *zkwire.Writer, r *znode.Record, acl int64) {
	if w.Text(r.Path); r.Null {
		w.Buffer(nil)
	} else {
		w.Text(r.Data)
	}
	for _, v := range [...]int64{acl, r.Czxid, r.Mzxid, r.Ctime, r.Mtime} {
		w.Long(v)
	}
	for _, v := range [...]int32{r.Version, r.Creates, r.Aversion} {
		w.Int(v)
	}
	w.Long(ownerOf(r))
	w.Long(r.Pzxid)
}

// compare returns an error unless a snapshot has the nodes of a tree, in their order, and some sessions.
func (f file) compare(t *znode.Tree, timeouts map[int64]int32, watch Watcher) error {
	next, stop := iter.Pull(t.Records)
	defer stop()
	got, _, err := f.readSnapshot(watch, func(r *znode.Record) error {
		want, more := next()
		if r.ACL.HasIPv6() { // the file does not say whether an earlier release has imported it
			want.ACL = znode.ACLOf(want.ACL.List())
		}
		if !more || *r != want {
			return fmt.Errorf("the node %.200q does not read back as it was written", r.Path)
		}
		return nil
	})
	if _, more := next(); err == nil && (more || !maps.Equal(got, timeouts)) {
		return fmt.Errorf("%s lacks nodes or sessions that were written", f.path)
	}
	return err
}
