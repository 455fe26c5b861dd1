package repair

import (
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
	"veche/wal"
)

// unpackedPrefix begins the name of the temporary file for the contents of a compressed one.
const unpackedPrefix = ".veche-unpacked-"

// Path returns where the bytes of File are read.
func (r *Restoration) Path() string { return cmp.Or(r.unpacked, r.File) }

// Unpack makes Path that of the contents of File. The caller calls remove afterwards, also after an error.
func (r *Restoration) Unpack(ctx context.Context) (remove func(), err error) {
	r.unpacked, remove, err = Unpack(ctx, r.File, r.Progress, r.Dir) // which Begin has made
	return remove, err
}

// Unpack returns the path of a file's contents. If gzip has compressed it, that is a temporary file in the first
// of dirs that takes one. The caller calls remove afterwards, also after an error.
func Unpack(ctx context.Context, file string, progress datadir.Progress, dirs ...string) (path string, remove func(), err error) {
	remove = func() {}
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() {
		return file, remove, nil // reading would take bytes from a pipe, and the next reader reports the error
	}
	f, err := os.Open(file)
	if err != nil {
		return file, remove, nil // likewise
	}
	defer f.Close()
	in, err := gzip.NewReader(&datadir.MeteredReader{Reader: f, Total: info.Size(), Report: progress.Of(ctx, "unpacking")})
	if err != nil {
		return file, remove, nil // it is not compressed
	}
	var to *os.File
	var dir string
	for _, dir = range dirs {
		if to, err = os.CreateTemp(dir, unpackedPrefix); err == nil {
			break
		}
	}
	if err != nil {
		return "", remove, cli.DiskError(err, dir, file+" cannot be unpacked")
	}
	remove = func() { _ = os.Remove(to.Name()) } // a restore ignores one that stays
	_, err = io.Copy(to, in)
	err = cmp.Or(err, to.Close())
	if failed, ok := errors.AsType[*os.PathError](err); ok && failed.Path != file {
		return "", remove, cli.DiskError(err, dir, file+" cannot be unpacked, and nothing was written")
	}
	switch {
	case errors.Is(err, context.Canceled):
		return "", remove, Unusable(file, err)
	case err != nil:
		return "", remove, cli.Failf("%s cannot be used: it is compressed with gzip, and damaged or incomplete: %v", file, err)
	}
	return to.Name(), remove, nil
}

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
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // to open a pipe would block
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
