package reserve

import (
	"io"
	"slices"
	"strings"

	"veche/wal"
)

// FS returns a file system for the log that draws on the reserve.
func (f *File) FS(inner wal.FS) wal.FS { return logFS{inner, f} }

type logFS struct {
	wal.FS
	reserve *File
}

// Unwrap lets a scrub read the disk.
func (l logFS) Unwrap() wal.FS { return l.FS }

// Lock also gives the reserve to this process.
func (l logFS) Lock(name string) (io.Closer, error) {
	held, err := l.FS.Lock(name)
	if err != nil {
		return nil, err
	}
	l.reserve.adopt()
	return lock{held, l.reserve}, nil
}

type lock struct {
	io.Closer
	reserve *File
}

func (l lock) Close() error {
	l.reserve.leave()
	return l.Closer.Close()
}

// List hides the reserve. The log would remove it at a start, and another program could take all its space.
func (l logFS) List(dir string) ([]string, error) {
	names, err := l.FS.List(dir)
	return slices.DeleteFunc(names, func(name string) bool { return name == Name }), err
}

func (l logFS) Create(name string) (wal.File, error) {
	var made wal.File
	create := func() (err error) { made, err = l.FS.Create(name); return err }
	if err := l.reserve.Retry(create(), 0, create); err != nil {
		return nil, err
	}
	return logFile{made, l.reserve, isSnapshot(name)}, nil
}

func (l logFS) Open(name string) (wal.File, error) {
	opened, err := l.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return logFile{opened, l.reserve, isSnapshot(name)}, nil
}

func (l logFS) Rename(from, to string) error {
	rename := func() error { return l.FS.Rename(from, to) }
	return l.reserve.Retry(rename(), 0, rename)
}

func (l logFS) Remove(name string) error {
	var freed int64
	if l.reserve.Lean {
		freed = sizeOf(name)
	}
	err := l.FS.Remove(name)
	if err == nil {
		l.reserve.refill(freed)
	}
	return err
}

type logFile struct {
	wal.File
	reserve  *File
	snapshot bool
}

// Unwrap lets the log notice that the file was deleted.
func (f logFile) Unwrap() wal.File { return f.File }

// isSnapshot reports whether a file is a snapshot that is being written, or a copy of the log, which may fail alike.
func isSnapshot(name string) bool {
	return strings.HasSuffix(name, ".snap.tmp") || strings.HasSuffix(name, ".part") || strings.HasSuffix(name, "/renewal.tmp")
}

func (f logFile) WriteAt(p []byte, off int64) (n int, err error) {
	// A snapshot may fail, but the log and the engine must not, so the last of the reserve is theirs.
	n, err = f.File.WriteAt(p, off)
	if err != nil && (!f.snapshot || f.reserve.Size() >= f.reserve.last(off+int64(len(p)))+int64(len(p))) {
		err = f.reserve.Retry(err, len(p), func() (err error) { n, err = f.File.WriteAt(p, off); return err })
	}
	return n, err
}

// Discard frees the space of a part that the log does not use. A later write there may need the reserve.
func (f logFile) Discard(from, to int64) { punch(f.File, from, to) }
