//go:build unix && !wasip1

package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

func (osFS) Create(name string) (File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, full(err)
	}
	return osFile{f}, nil
}

func (osFS) Open(name string) (File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, link(err)
	}
	return osFile{f}, nil
}

func (osFS) Rename(from, to string) error { return full(os.Rename(from, to)) }

func (osFS) SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer func() { _ = d.Close() }()
	return full(d.Sync())
}

func (osFS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, full(link(err))
	}
	// The kernel releases the lock whenever the process ends.
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, ErrLocked
		}
		return nil, &os.PathError{Op: "flock", Path: name, Err: err}
	}
	return lockFile{f}, nil
}

// lockFile is a file that is locked.
type lockFile struct{ file *os.File }

// Close releases the lock first. Closing alone would leave it to a child process that has a copy
// of the file, as each has between fork and exec.
func (l lockFile) Close() error {
	conn, err := l.file.SyscallConn()
	if err == nil {
		_ = conn.Control(func(fd uintptr) { err = unix.Flock(int(fd), unix.LOCK_UN) }) // if it is closed, Close says so
	}
	return errors.Join(err, l.file.Close())
}

// link says what the kernel calls too many levels of symbolic links.
func link(err error) error {
	var e *os.PathError
	if errors.As(err, &e) && e.Err == unix.ELOOP {
		return fmt.Errorf("%s is a symbolic link; put the file itself there", e.Path)
	}
	return err
}

// full returns err as an ErrNoSpace if the disk, or the user's quota, is full.
func full(err error) error {
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return &fullError{err}
	}
	return err
}

// find implements finder, as does anchor. It examines the file after the path: a segment is closed before it is recycled.
func (f osFile) find(path string) finding {
	if quick, ok := any(f).(interface{ findQuickly(string) finding }); ok {
		if found := quick.findQuickly(path); found != foundUnknown {
			return found
		}
	}
	there, err := os.Stat(path)
	switch own, failed := f.Stat(); {
	case failed != nil:
		return foundUnknown
	case errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR):
		return foundNothing
	case err != nil:
		return foundUnknown
	case os.SameFile(own, there):
		return foundSame
	}
	return foundOther
}

func (osFile) anchor(path string) string {
	if dir, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		return dir + "/" + path // Join would drop a ".." that follows a link
	}
	return path
}
