package engine

import (
	"errors"
	"math"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"veche/internal/state/store"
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
	if f.cfg.FS != vfs.Default {
		return 0
	}
	e, path := f.engine.Load(), f.cfg.FS.PathJoin(f.cfg.Dir, name)
	read, differs := uncached.Drop(path)
	if differs {
		f.replace(e, damaged(path, errors.New("the disk does not have what was written to it")))
	}
	return read
}

// FilesOf implements values.Locator. It leaves out the tables, since their damage costs no value.
func (f *Folder) FilesOf(ids []store.ValueID) (names []string, err error) {
	err = f.use(func(e *Engine) (err error) { names, err = e.filesOf(ids); return err })
	return names, err
}

func (e *Engine) filesOf(ids []store.ValueID) (names []string, err error) {
	var files []uint64
	err = e.scan(func(it *pebble.Iterator) error {
		for _, id := range ids {
			if !it.SeekGE(id) {
				break // the value is missing, as Get reports
			}
			if v := it.LazyValue(); v.Fetcher != nil {
				files = append(files, uint64(v.Fetcher.BlobFileID))
			}
		}
		return nil
	})
	for _, file := range slices.Compact(files) {
		names = append(names, e.files.lent.nameOf(file))
	}
	return names, err
}

// EmptyCache implements values.Locator.
func (f *Folder) EmptyCache() { _ = f.use((*Engine).emptyCache) }

// emptyCache also finds the files that were removed, and can only be read because they are open.
func (e *Engine) emptyCache() error {
	return e.use(func(*pebble.DB) error {
		e.cache.Reserve(int(min(e.cfg.Memory, math.MaxInt32)))() // which evicts all blocks
		return e.relink()
	})
}
