package repair

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/internal/protocols/etcdfile"
	"veche/internal/service"
	"veche/wal"
)

// unpackedPrefix begins the name of the temporary file for the contents of a stream, an archive or a compressed file.
const unpackedPrefix = ".veche-unpacked-"

const (
	gzipMagic   = "\x1f\x8b"
	unpackPiece = 256 << 10 // of a read, so that its goroutine costs little
)

// Path returns where the bytes of File are read.
func (r *Restoration) Path() string { return cmp.Or(r.unpacked, r.File) }

// Unpack makes Path that of the contents of File. The caller calls remove afterwards, also after an error.
func (r *Restoration) Unpack(ctx context.Context) (remove func(), err error) {
	r.unpacked, remove, err = Unpack(ctx, r.File, r.Progress, r.Dir) // which Begin has made
	return remove, err
}

// Unpack returns the path of a file's contents. For a stream or a file that gzip has compressed, that is a temporary
// file in the first of dirs that takes one. The caller calls remove afterwards, also after an error.
func Unpack(ctx context.Context, file string, progress datadir.Progress, dirs ...string) (path string, remove func(), err error) {
	remove = func() {}
	from, err := cli.ReadStream(ctx, file)
	if errors.Is(err, context.Canceled) {
		return "", remove, Unusable(file, err)
	} else if err != nil {
		return "", remove, cli.Usagef("%s cannot be read: %v", file, cli.PlainPathError(err))
	}
	defer from.Close()
	raw := bufio.NewReaderSize(from, unpackPiece)
	head, err := raw.Peek(len(gzipMagic))
	packed, stream := string(head) == gzipMagic, cli.IsStream(file)
	switch {
	case !packed && !stream:
		return file, remove, nil
	case len(head) == 0 && err == io.EOF:
		return "", remove, cli.Failf("%s cannot be used: it is empty, so the command that writes to it may have failed", file)
	case err != nil && err != io.EOF:
		return "", remove, Unusable(file, err)
	}
	in := &datadir.MeteredReader{Reader: raw, Report: progress.Of(ctx, "receiving")}
	if info, err := os.Stat(file); err == nil && !stream {
		in.Total, in.Report = info.Size(), progress.Of(ctx, "unpacking")
	}
	var to *os.File
	var dir string
	for _, dir = range dirs {
		if to, err = os.CreateTemp(dir, unpackedPrefix); err == nil {
			break
		}
	}
	if err != nil {
		return "", remove, cli.DiskError(err, dir, file+" needs a temporary copy")
	}
	remove = func() { _ = os.Remove(to.Name()) } // a restore ignores one that stays
	err = cmp.Or(copyContents(to, in, packed), to.Close())
	switch failed, ofFile := errors.AsType[*os.PathError](err); {
	case err == nil:
		return to.Name(), remove, nil
	case ofFile && failed.Path == to.Name():
		return "", remove, cli.DiskError(err, dir, file+" needs a temporary copy, and nothing was written")
	case ofFile || errors.Is(err, context.Canceled):
		return "", remove, Unusable(file, err)
	}
	return "", remove, cli.Failf("%s cannot be used: it is compressed with gzip, and damaged or incomplete: %v", file, err)
}

// copyContents copies a file that may be compressed. Of an unknown format it copies only enough
// for the next reader to refuse it, since a stream may have no end.
func copyContents(to io.Writer, from io.Reader, packed bool) (err error) {
	if packed {
		if from, err = gzip.NewReader(from); err != nil {
			return err
		}
	}
	head, err := io.ReadAll(io.LimitReader(from, tarBlock))
	if err == nil {
		_, err = to.Write(head)
	}
	if err == nil && (beginsBackup(head) || beginsArchive(head)) {
		_, err = io.Copy(to, from)
	}
	return err
}

// beginsBackup reports whether head is the beginning of a backup in Veche's or etcd's format.
func beginsBackup(head []byte) bool { return service.BeginsBackup(head) || etcdfile.Is(head) }

// isInput reports whether a file of the data directory is File, or one that Begin or Unpack has made.
func (r *Restoration) isInput(name string) bool {
	return name == datadir.RestoringName || strings.HasPrefix(name, unpackedPrefix) || r.isFile(name)
}

// isFile reports whether a file of the data directory is File.
func (r *Restoration) isFile(name string) bool {
	return isSameFile(r.File, filepath.Join(r.Dir, name)) && !datadir.OwnFile(name) // a server would remove one of those
}

// files returns the file system in which a directory with only the input counts as empty.
func (r *Restoration) files() wal.FS {
	return hiding{datadir.BesideEtcd(datadir.WithValues(wal.OS())), func(name string, all []string) bool {
		return r.isInput(name) || spared(name, all)
	}}
}

// spared reports whether one of all files in a directory must be hidden from wal.Make, which removes all that it sees beside its mark.
func spared(name string, all []string) bool {
	return slices.Contains(all, "unfinished") && !datadir.OwnFile(name)
}

// stampOf returns the size and checksum of a regular file, or "" if it is none or cannot be read.
func stampOf(path string) string {
	if info, err := os.Stat(path); err != nil || info.IsDir() || cli.IsStream(path) {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	sum := xxhash.New()
	size, err := io.Copy(sum, f)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%d %x", size, sum.Sum64())
}
