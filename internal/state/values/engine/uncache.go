package engine

import (
	"errors"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"veche/internal/sys/uncached"
)

// Files implements values.Cached. It returns the tables and blob files.
func (f *Folder) Files() []string {
	if f.cfg.FS != vfs.Default {
		return nil
	}
	dir, err := os.Open(f.cfg.Dir)
	if err != nil {
		return nil // most servers have no values on disk
	}
	defer dir.Close()
	uncached.KeepAccessTime(dir.Fd())
	names, _ := dir.Readdirnames(0) // the next scrub tries again
	return slices.DeleteFunc(names, func(name string) bool { return !hasData(name) })
}

// Uncache implements values.Cached. If the file differs on the disk, the Engine is replaced, and the values
// move out of the kernel's cache into new files.
func (f *Folder) Uncache(name string) int64 {
	e, path := f.engine.Load(), f.cfg.FS.PathJoin(f.cfg.Dir, name)
	read, differs := uncached.Drop(path)
	if differs {
		f.replace(e, damaged(path, errors.New("the disk does not have what was written to it")))
	}
	return read
}
