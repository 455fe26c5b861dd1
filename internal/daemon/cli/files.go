package cli

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"veche/wal"
)

// PlainPathError drops the operation and the path, which the sentence around it
// names already.
func PlainPathError(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}

// DiskError is the end of a command that could not do something with a directory. A full
// disk is told first, since nothing else helps then.
func DiskError(err error, dir, what string) error {
	if errors.Is(err, syscall.EDQUOT) {
		return Failf("the file system's quota is used up: raise it for %s, or remove files that count against it, and try again; %s", dir, what)
	}
	if IsFull(err) {
		return Failf("the disk is full: free space on %s, and try again; %s", dir, what)
	}
	return Failf("%s: %v", what, err)
}

// IsFull reports whether there was no room on a disk.
func IsFull(err error) bool {
	return errors.Is(err, wal.ErrNoSpace) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// SyncDir makes the names in a directory durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
