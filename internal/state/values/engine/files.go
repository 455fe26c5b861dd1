package engine

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// files is the file system as Pebble sees it. It reports the first failed change to the Engine, and refuses
// all later ones. What it creates is readable by the owner alone.
type files struct {
	vfs.FS
	e         *Engine
	readers   *readers
	opened    openFiles
	lent      lentBlobs
	pins      pins
	blobs     blobSizes
	rewriting atomic.Value                 // the path of the blob file that Pebble has last begun to rewrite
	manifest  atomic.Pointer[manifestPart] // what is synced of the newest MANIFEST; nil if that is not known
}

// change calls do unless the Engine has failed, and returns the Engine's error if either has.
func (f *files) change(do func() error) error {
	if err := f.e.Err(); err != nil {
		return err
	}
	if err := do(); err != nil {
		f.e.fail(fmt.Errorf("the values in %s cannot be written: %w", f.e.cfg.Dir, err))
		return f.e.Err()
	}
	return nil
}

// grow is change for a call that needs some bytes of space, and may be repeated.
func (f *files) grow(bytes int, do func() error) error {
	return f.change(func() error {
		err := do()
		if r := f.e.cfg.Reserve; err != nil && r != nil {
			err = r.Retry(err, bytes, do)
		}
		return err
	})
}

func (f *files) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	switch {
	case category == rewriteCategory:
		if err := f.checkRewrite(); err != nil {
			return nil, err
		}
	case strings.HasPrefix(f.PathBase(name), "marker.manifest."):
		f.syncDir() // the marker must not survive a power cut without its MANIFEST
	}
	var made vfs.File
	if err := f.name(func() (err error) { made, err = f.FS.Create(name, category); return err }); err != nil {
		return nil, err
	}
	restrict(f.FS, name)
	f.pin(name)
	if number, ok := strings.CutPrefix(f.PathBase(name), manifestPrefix); ok {
		made = &manifestFile{File: made, written: manifestPart{number: number}, synced: &f.manifest}
	}
	return file{made, f, name, hasData(name)}, nil
}

// writeFile makes a private file, and syncs it. After an error it leaves none.
func writeFile(fs vfs.FS, name string, write func(io.Writer) error) error {
	file, err := fs.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	restrict(fs, name)
	if err = errors.Join(write(file), file.Sync(), file.Close()); err != nil {
		_ = fs.Remove(name)
	}
	return err
}

// restrict makes a new file private. The directory is, so a file system without modes does no harm.
func restrict(fs vfs.FS, name string) {
	if fs == vfs.Default {
		_ = os.Chmod(name, 0o600)
	}
}

func (f *files) Lock(name string) (lock io.Closer, err error) {
	err = f.name(func() error { lock, err = f.FS.Lock(name); return err })
	restrict(f.FS, name)
	return lock, err
}

func (f *files) MkdirAll(dir string, _ os.FileMode) error {
	return f.name(func() error { return f.FS.MkdirAll(dir, 0o700) })
}

func (f *files) Rename(from, to string) error {
	return f.name(func() error { return f.FS.Rename(from, to) })
}

// Remove keeps all files after a failure, since the MANIFEST on disk may differ from Pebble's state.
func (f *files) Remove(name string) error {
	if err := f.e.Err(); err != nil {
		return err
	}
	f.opened.forget(name)
	f.blobs.forget(name)
	f.lent.forget(blobNumber(f.PathBase(name)))
	if f.pins.drop(name); f.e.cfg.isGone() {
		return nil // if the directory comes back, the next start removes the file
	}
	err := f.FS.Remove(name)
	if r := f.e.cfg.Reserve; err == nil && r != nil {
		r.Refill()
	}
	return err
}

func (f *files) Open(name string, opts ...vfs.OpenOption) (file vfs.File, err error) {
	if strings.HasSuffix(name, blobSuffix) {
		var checked *checkedBlob
		if checked, err = f.openBlob(name, opts...); err == nil {
			f.lent.add(checked)
		}
		file, err = checked, f.e.explain(err)
	} else {
		file, err = f.openOrPinned(name, opts...)
	}
	if err != nil {
		return nil, err
	}
	return f.readers.count(file), nil
}

func (f *files) OpenDir(name string) (vfs.File, error) {
	dir, err := f.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return file{dir, f, name, true}, nil
}

// syncDir syncs the Engine's directory, or makes the Engine fail.
func (f *files) syncDir() {
	_ = f.change(f.e.cfg.awaitDirectory)
	_ = f.change(func() error { return syncDir(f.FS, f.e.cfg.Dir) })
}

// A file is open for writing, or a directory.
type file struct {
	vfs.File
	files *files
	name  string
	// Pebble panics if a directory or a blob file cannot be synced, so only the Engine learns of errors
	// if silent is set. Pebble's work then fails at the MANIFEST.
	silent bool
}

func (f file) change(do func() error) error {
	if err := f.files.change(do); !f.silent {
		return err
	}
	return nil
}

func (f file) Write(p []byte) (int, error) {
	f.files.blobs.add(f.name, int64(len(p)))
	rest := p
	err := f.files.grow(len(p), func() error {
		n, err := f.File.Write(rest)
		rest = rest[n:]
		return err
	})
	if err != nil && !f.silent {
		return 0, err
	}
	return len(p), nil
}

func (f file) Sync() error     { return f.change(f.File.Sync) }
func (f file) SyncData() error { return f.change(f.File.SyncData) }

func (f file) SyncTo(length int64) (full bool, _ error) {
	err := f.change(func() (err error) { full, err = f.File.SyncTo(length); return err })
	return full, err
}

func (f file) Close() error {
	err := f.File.Close()
	return f.change(func() error { return err })
}

// hasData reports whether a file is a table or a blob file.
func hasData(name string) bool {
	return strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, blobSuffix)
}
