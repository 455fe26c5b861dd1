package engine

import (
	"errors"
	"io/fs"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// While the data directory is gone, the process may have the only copy of the values, and an Engine that failed would
// close it. So Pebble waits before it makes a file, as for a disk that hangs, and reads the files that are still open.

// ErrGone is the failure of an Engine that has waited for its directory until Abandon.
var ErrGone = errors.New("the data directory was deleted or replaced")

// Abandon makes the Folder fail instead of waiting for a directory that is gone. Call it before a stop.
func (f *Folder) Abandon() { f.abandon() }

func (c *Config) isGone() bool { return c.Gone != nil && c.Gone() }

// awaitDirectory returns once the directory is not gone.
func (c *Config) awaitDirectory() error {
	for c.isGone() {
		select {
		case <-time.After(gonePause):
		case <-c.abandoned:
			return ErrGone
		}
	}
	return nil
}

// name is grow for a call that makes a name in the directory.
func (f *files) name(do func() error) error {
	if err := f.change(f.e.cfg.awaitDirectory); err != nil {
		return err
	}
	return f.grow(0, do)
}

// pins holds tables and blob files open. Pebble opens one only when it is read.
type pins struct {
	mu    sync.Mutex // guards: files
	files map[string]vfs.File
}

// pinsMax returns how many of Config.Files are for pins.
func (c *Config) pinsMax() int {
	if c.Gone == nil {
		return 0
	}
	return (c.Files - FilesMin) / pinsPart
}

// pin holds a file open, if it has data and there is room.
func (f *files) pin(name string) {
	f.pins.mu.Lock()
	defer f.pins.mu.Unlock()
	if !hasData(name) || len(f.pins.files) >= f.e.cfg.pinsMax() || f.pins.files[name] != nil {
		return
	}
	if file, err := f.opened.open(f.FS, name); err == nil {
		f.pins.files[name] = file
	}
}

// drop closes a file if it is pinned.
func (p *pins) drop(name string) {
	p.mu.Lock()
	file := p.files[name]
	delete(p.files, name)
	p.mu.Unlock()
	if file != nil {
		_ = file.Close() // it was only read
	}
}

func (p *pins) dropAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, file := range p.files {
		_ = file.Close() // it was only read
	}
	clear(p.files)
}

// openOrPinned opens a file for reading. While the directory is gone, it returns the pinned one.
func (f *files) openOrPinned(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if !f.e.cfg.isGone() {
		return f.opened.open(f.FS, name, opts...)
	}
	f.pins.mu.Lock()
	defer f.pins.mu.Unlock()
	if file := f.pins.files[name]; file != nil {
		return borrowed{file}, nil
	}
	return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
}

// A borrowed file stays open.
type borrowed struct{ vfs.File }

func (borrowed) Close() error { return nil }
