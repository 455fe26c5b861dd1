package wal

import "io"

// FS is the file system below the log: the machine's in production, a faulty one in memory
// in the simulator. Names are paths as the log was given them, joined with '/'. Errors that
// mean "there is no such file" satisfy errors.Is(err, io/fs.ErrNotExist).
// One that wraps OS needs a method Unwrap() FS, or Log.Scrub reads the kernel's cache.
type FS interface {
	// MkdirAll makes the directory and its parents, readable by the owner only.
	MkdirAll(dir string) error
	// List returns the names in dir, sorted, without the directory.
	List(dir string) ([]string, error)
	// Create creates a file that must not exist yet.
	Create(name string) (File, error)
	// Open opens an existing file for reading and writing.
	Open(name string) (File, error)
	// Rename moves a file over another; durable only after SyncDir.
	Rename(from, to string) error
	// Remove deletes a file; durable only after SyncDir.
	Remove(name string) error
	// SyncDir makes creations, renames and removals in dir durable.
	SyncDir(dir string) error
	// Lock locks name for this process, until the lock is closed or the process ends. If
	// another process holds it, Lock fails at once with an error that is ErrLocked.
	Lock(name string) (io.Closer, error)
}

// File is an open file of an FS.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	// Sync makes everything written so far durable. If it fails, the file must no longer be
	// used.
	Sync() error
}
