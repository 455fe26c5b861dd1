package engine

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"veche/internal/sys/uncached"
)

// Pebble keeps files open, so it does not notice if another program removes one. Its values would be gone after
// the next restart. A scrub therefore looks for such files, and writes them again while it still can.
// So does a Folder before it closes a damaged Engine.

// openFiles are the files that are open for reading.
type openFiles struct {
	mu    sync.Mutex // guards: names; held while a file is written again
	names map[*openFile]string
}

type openFile struct {
	vfs.File
	among *openFiles
}

func (o *openFiles) open(from vfs.FS, name string, opts ...vfs.OpenOption) (vfs.File, error) {
	file, err := from.Open(name, opts...)
	if err != nil {
		return nil, err
	}
	if fd := file.Fd(); fd != vfs.InvalidFd {
		uncached.KeepAccessTime(fd)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	f := &openFile{file, o}
	o.names[f] = name
	return f, nil
}

func (f *openFile) Close() error {
	f.among.mu.Lock()
	delete(f.among.names, f)
	f.among.mu.Unlock()
	return f.File.Close()
}

// forget is called before Pebble itself removes a file.
func (o *openFiles) forget(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.names, func(_ *openFile, other string) bool { return other == name })
}

// relink writes the tables and blob files again that are open and have no name. It returns an ErrDamaged if there
// were any, so that they are closed. If one cannot be written, it returns nil, and they stay open.
func (e *Engine) relink() (found error) {
	if e.cfg.isGone() {
		return nil
	}
	o := &e.files.opened
	o.mu.Lock()
	defer o.mu.Unlock()
	for file, name := range o.names {
		if _, err := e.cfg.FS.Stat(name); !errors.Is(err, fs.ErrNotExist) || !hasData(name) {
			continue
		}
		found = damaged(name, errors.New("another program has removed the file"))
		info, err := file.Stat()
		if err == nil {
			err = writeFile(e.cfg.FS, name, func(w io.Writer) error { _, err := io.Copy(w, io.NewSectionReader(file, 0, info.Size())); return err })
		}
		if err != nil {
			e.cfg.faults.note(name, 0)
			e.cfg.Log.Error("another program has removed a file of the values, and it cannot be written again; make a backup before this server stops", "file", name, "err", err)
			return nil
		}
	}
	return found
}
