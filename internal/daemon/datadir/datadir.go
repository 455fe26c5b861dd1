package datadir

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"veche/internal/consensus/reserve"
	"veche/internal/daemon/cli"
	"veche/wal"
)

// Unfinished reports whether veche restore, or veche recover --to, was cut off in dir.
func Unfinished(dir string) bool {
	_, mark := os.Lstat(filepath.Join(dir, "unfinished"))
	_, identity := os.Lstat(filepath.Join(dir, "identity"))
	return mark == nil && identity != nil
}

// CloseToOthers keeps the others on this machine out of a data directory, if there is
// nothing else in it. Volumes come in many modes: mkfs lets everybody in, and Kubernetes a
// group, by which a server gets in that does not own the directory. So what cannot be
// closed is only told: the files in it are readable by their owner alone.
func CloseToOthers(dir string, log *slog.Logger) {
	info, err := os.Stat(dir)
	if err != nil || info.Mode().Perm()&0o077 == 0 {
		return
	}
	files, err := os.ReadDir(dir)
	foreign := slices.IndexFunc(files, func(f os.DirEntry) bool {
		return !OwnFile(f.Name()) && f.Name() != "LOCK" && f.Name() != FixturesName && f.Name() != "lost+found" && !strings.HasPrefix(f.Name(), KeptName) && !strings.HasPrefix(f.Name(), UnadoptedName) && !keptOfEtcd(f.Name()) && !standIn(f.Name())
	})
	if err == nil && foreign >= 0 {
		err = fmt.Errorf("%s in it is not a server's", files[foreign].Name())
	}
	if err == nil {
		err = os.Chmod(dir, info.Mode()&^0o077)
	}
	if err != nil {
		log.Warn("others on this machine can get into the data directory, and it was left so", "dir", dir, "mode", info.Mode().String(), "why", cli.PlainPathError(err))
	}
}

// Check refuses a file, a directory of etcd or ZooKeeper, and one that a server or a recovery has left half way.
// It accepts a missing directory, and changes nothing.
func Check(dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return cli.Usagef("the data directory %s cannot be looked at: %v", dir, cli.PlainPathError(err))
	case !info.IsDir():
		return cli.Usagef("the data directory %s is a file; name a directory with --data-dir", dir)
	case findEtcd(dir) != nil:
		return findEtcd(dir).inTheWay()
	case HalfAside(dir):
		return cli.Usagef("a server was interrupted while it set the files of the data directory %s aside; start it again", dir)
	case HalfRecovered(dir):
		return cli.Usagef("a recovery of the data directory %s was interrupted; finish it first: veche recover --data-dir %s", dir, cli.Word(dir))
	}
	return RefuseZooKeeperData(dir, "")
}

// ExitCode: a directory that is someone else's or in use is a mistake of the
// call; a damaged one is not.
func ExitCode(err error) int {
	if errors.Is(err, wal.ErrForeign) || errors.Is(err, wal.ErrLocked) {
		return cli.Usage
	}
	return cli.Failed
}

// HalfRecovered reports whether a recovery of dir was cut off while the files changed
// places: then only another one may touch it.
func HalfRecovered(dir string) bool {
	there := func(name ...string) bool {
		_, err := os.Lstat(filepath.Join(append([]string{dir}, name...)...))
		return err == nil
	}
	return !there("identity") && (there(ReadyName, "identity") || there(FreshName, "identity"))
}

// Empty removes what a server makes in a new data directory, and the directory
// itself unless something is mounted there.
func Empty(dir string) error {
	names, err := BesideEtcd(wal.OS()).List(dir)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == "lost+found" }) // it may stay
	for _, name := range names {
		if name != "LOCK" && !OwnFile(name) {
			return fmt.Errorf("%s is not this server's", filepath.Join(dir, name))
		}
	}
	for _, name := range names { // sorted, so the identity goes after the segments, which are damage without it
		if err := WithValues(wal.OS()).Remove(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	if err := errors.Join(unguard(dir), unmark(dir, releasedName), unmark(dir, historyName)); err != nil {
		return err
	}
	_ = os.Remove(dir) // a mount point stays
	return nil
}

// Extras returns the names of all in dir that a running member does not need, such as backups and
// data that were set aside.
func Extras(dir string) []string {
	names, _ := wal.OS().List(dir) // they are only for a message
	return slices.DeleteFunc(names, func(name string) bool {
		return OwnFile(name) || pledgeFileName.MatchString(name) || name == "LOCK" || name == FixturesName || name == "lost+found" || standIn(name) && !strings.HasPrefix(name, asideName)
	})
}

// Mark makes an empty file in dir, durably.
func Mark(dir, name string) error {
	if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
		return err
	}
	return cli.SyncDir(dir)
}

// WithValues returns a file system that removes the folder of the values like a file of the log.
func WithValues(fs wal.FS) wal.FS { return withValues{fs} }

type withValues struct{ wal.FS }

func (w withValues) Remove(name string) error {
	if filepath.Base(name) == ValuesName {
		return os.RemoveAll(name)
	}
	return w.FS.Remove(name)
}

// SizeOf returns the size of the files in dir, without its folders, as far as they can be listed.
func SizeOf(dir string) (sum int64) {
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		if info, err := f.Info(); err == nil && !f.IsDir() {
			sum += reserve.Allocated(info)
		}
	}
	return sum
}

// Exists reports whether there is a file at the path with these elements.
func Exists(path ...string) bool {
	_, err := os.Lstat(filepath.Join(path...))
	return err == nil
}
