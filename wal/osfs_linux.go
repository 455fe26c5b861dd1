package wal

import (
	"os"

	"golang.org/x/sys/unix"

	"veche/internal/sys/uncached"
)

// Sync leaves out the file's times: a journal commit less for a file whose size
// does not change.
func (f osFile) Sync() error {
	var err error
	conn, e := f.SyscallConn()
	if e != nil {
		return e
	}
	e = conn.Control(func(fd uintptr) {
		for {
			if err = unix.Fdatasync(int(fd)); err != unix.EINTR {
				return
			}
		}
	})
	if e != nil {
		return e
	}
	if err != nil {
		return full(&os.PathError{Op: "fdatasync", Path: f.Name(), Err: err})
	}
	return nil
}

// uncachedFile is a File that can only be read.
type uncachedFile struct{ *uncached.File }

func (osFS) openUncached(name string) (File, error) {
	f, err := uncached.Open(name)
	if err != nil {
		return nil, err
	}
	return uncachedFile{f}, nil
}

func (f uncachedFile) Size() (int64, error) { return osFile{f.File.File}.Size() }
