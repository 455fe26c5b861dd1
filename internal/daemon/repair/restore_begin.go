package repair

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"veche/internal/daemon/cli"
	"veche/internal/daemon/datadir"
	"veche/wal"
)

// A restore may be killed at any step, and the server that is started next must not take the directory
// for an empty one. From Begin on it has datadir.RestoringName, and that goes only while wal.Make has
// its own mark there. The identity comes last, when all else is written.

// Begin marks the data directory, and removes what a killed restore has unpacked. The caller calls end
// afterwards, also after an error. If nothing was restored, end leaves the directory as it was.
func (r *Restoration) Begin() (end func(), err error) {
	if err := r.vacant(); err != nil {
		return func() {}, err
	}
	made, mark := firstMissing(r.Dir), filepath.Join(r.Dir, datadir.RestoringName)
	earlier := datadir.Exists(mark)
	end = func() {
		if r.mark != nil {
			r.mark.Close()
			if !earlier {
				_ = os.Remove(mark) // if that fails, the server's error names the file
			}
		}
		if made != "" && !datadir.Exists(r.Dir, "identity") {
			for dir := r.Dir; dir != filepath.Dir(made); dir = filepath.Dir(dir) {
				_ = os.Remove(dir) // unless something else was put there meanwhile
			}
		}
	}
	if err = wal.OS().MkdirAll(r.Dir); err == nil {
		r.mark, err = wal.OS().Lock(mark)
	}
	if errors.Is(err, wal.ErrLocked) {
		return end, cli.Usagef("another restore is at work in the data directory %s", r.Dir)
	}
	if err == nil {
		err = cli.SyncDir(r.Dir)
	}
	if err != nil {
		return end, cli.DiskError(err, r.Dir, "nothing was restored")
	}
	names, _ := wal.OS().List(r.Dir) // wal.Make reports the error
	for _, name := range names {
		if strings.HasPrefix(name, unpackedPrefix) && !r.isFile(name) && !within(filepath.Dir(r.File), filepath.Join(r.Dir, name)) {
			_ = os.RemoveAll(filepath.Join(r.Dir, name)) // a restore ignores one that stays
		}
	}
	return end, nil
}

// unmark removes the mark of Begin, also if an earlier restore has made it.
func (r *Restoration) unmark() error {
	if r.mark != nil {
		r.mark.Close() // Windows removes no open file
		r.mark = nil
	}
	if err := os.Remove(filepath.Join(r.Dir, datadir.RestoringName)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// giveUpLog turns the log that the restore replaces into the remains of an interrupted wal.Make, which
// the next one removes. Removing it file by file could leave a damaged log, which no restore replaces.
func (r *Restoration) giveUpLog() error {
	if err := r.vacant(); err != nil { // a server may have started meanwhile
		return err
	}
	names, err := r.files().List(r.Dir)
	if k := slices.IndexFunc(names, func(name string) bool { return !datadir.OwnFile(name) && name != "LOCK" && name != "lost+found" }); k >= 0 {
		return cli.Usagef("%s is not this server's; a backup is restored into an empty directory", filepath.Join(r.Dir, names[k]))
	}
	if earlier, _ := ReadRestored(r.Dir); err == nil && r.replaces && earlier != nil && (earlier.Stamp == "" || earlier.Stamp != stampOf(earlier.Path)) {
		return r.setAside(earlier.Path)
	}
	if err == nil {
		err = datadir.Mark(r.Dir, "unfinished")
	}
	if err == nil && r.replaces {
		err = os.Remove(filepath.Join(r.Dir, "identity"))
	}
	if err != nil {
		return cli.DiskError(err, r.Dir, "nothing was restored")
	}
	return nil
}

// setAside keeps the data of an earlier restore, whose file may have been overwritten.
func (r *Restoration) setAside(file string) error {
	kept, err := datadir.SetAside(r.Dir, os.Rename)
	if err != nil {
		return cli.DiskError(err, r.Dir, "nothing was restored")
	}
	fmt.Fprintf(r.Out, "warning: %s may have changed since it was restored here, so those data are kept in %s; remove them when you no longer need them\n", file, kept)
	return nil
}

// firstMissing returns the outermost directory of a path that does not exist, or "".
func firstMissing(dir string) (missing string) {
	for ; dir != missing; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, os.ErrNotExist) {
			break
		}
		missing = dir
	}
	return missing
}
