package repair

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/protocols/zkfile"
)

// tarBlock is the unit of a tar archive. Two empty ones are its end.
const tarBlock = 512

var errCutArchive = errors.New("it is an incomplete tar archive")

// beginsArchive reports whether head is the first block of a tar archive.
func beginsArchive(head []byte) bool {
	return len(head) >= tarBlock && (string(head[257:263]) == "ustar\x00" || string(head[257:265]) == "ustar  \x00") && !beginsBackup(head)
}

// IsArchive reports whether a plain file is a tar archive, as which a directory of ZooKeeper passes a pipe.
func IsArchive(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	head := make([]byte, tarBlock)
	n, _ := io.ReadFull(f, head)
	return beginsArchive(head[:n])
}

// ImportArchive is ImportTree for a tar archive with the files of one member, which are at Path.
func (r *Restoration) ImportArchive(ctx context.Context, from Ensemble) error {
	dir, err := os.MkdirTemp(r.Dir, unpackedPrefix)
	if err != nil {
		return cli.DiskError(err, r.Dir, "nothing was restored")
	}
	defer os.RemoveAll(dir)
	r.Progress("unpacking the archive", 0, 0)
	names, err := extract(ctx, r.Path(), dir)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = errCutArchive
	}
	snapshots, logs := foldersWith(names, "snapshot."), foldersWith(names, "log.")
	switch {
	case cli.IsFull(err):
		return cli.DiskError(err, r.Dir, "nothing was restored")
	case err != nil:
		return Unusable(r.File, err)
	case len(snapshots) > 1 || len(logs) > 1:
		return cli.Failf("%s cannot be used: it has snapshots or logs in several directories; make a tar archive of one member of ZooKeeper", r.File)
	case len(snapshots)+len(logs) == 0:
		return cli.Failf("%s cannot be used: it is a tar archive without files of ZooKeeper; if it has a backup, extract that", r.File)
	}
	r.unpacked = slices.Concat(snapshots, logs)[0]
	switch {
	case from.LogDir != "" && from.LogDir != "-":
	case len(logs) > 0:
		from.LogDir = logs[0]
	case from.LogDir == "-":
		from.LogDir = r.unpacked
	default:
		return cli.Usagef("%s has no transaction log, so the latest writes would be lost. Add ZooKeeper's dataLogDir to the archive. "+
			"If nothing was written after the snapshot, as in an export of veche backup, pass --zookeeper-log-dir=-", r.File)
	}
	return r.ImportTree(ctx, from)
}

// foldersWith returns the directories in which some files of ZooKeeper begin with a prefix.
func foldersWith(files []string, prefix string) (dirs []string) {
	for _, file := range files {
		dir := filepath.Dir(file)
		if strings.HasPrefix(filepath.Base(file), prefix) && !slices.Contains(dirs, dir) && zkfile.Holds(dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// extract writes the files of a tar archive below dir, and returns their paths.
func extract(ctx context.Context, path, dir string) (files []string, _ error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	read := &Counted{Context: ctx, To: io.Discard, Progress: func(int64) {}}
	for in := tar.NewReader(io.TeeReader(f, read)); ; {
		before := read.n
		h, err := in.Next()
		switch {
		case err == io.EOF && hasEnd(f, before, read.n):
			return files, nil
		case err == io.EOF:
			return nil, errCutArchive
		case err != nil:
			return nil, err
		case h.Typeflag == tar.TypeDir || h.Typeflag == tar.TypeXGlobalHeader:
			continue
		case h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeGNUSparse || !filepath.IsLocal(h.Name):
			return nil, fmt.Errorf("%q is not a plain file within the archive", h.Name)
		}
		file := filepath.Join(dir, h.Name)
		if err := createFrom(in, file); errors.Is(err, fs.ErrExist) {
			return nil, fmt.Errorf("the archive has %q twice", h.Name)
		} else if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
}

// hasEnd reports whether a part of an archive ends with two empty blocks. Package tar does not
// require them, but an archive that was cut between two files may lack the latest log.
func hasEnd(f *os.File, from, to int64) bool {
	var end, empty [2 * tarBlock]byte
	_, err := f.ReadAt(end[:], to-int64(len(end)))
	return to-from >= int64(len(end)) && err == nil && end == empty
}

func createFrom(in io.Reader, file string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, in)
	return cmp.Or(err, f.Close())
}
