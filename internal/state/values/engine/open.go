package engine

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// Open returns the Engine in a directory, which need not exist. It changes nothing if it finds damage.
func Open(cfg Config) (*Engine, error) {
	if cfg.Memory < smallMemory {
		returnFreedMemory()
	}
	cfg.FS, cfg.Files = cmp.Or(cfg.FS, vfs.Default), max(cfg.Files, FilesMin)
	e := newEngine(cfg)
	e.working, e.fail = context.WithCancelCause(context.Background())
	e.sound, e.harm = context.WithCancelCause(e.working)
	e.files = &files{FS: cfg.FS, e: e, readers: newReaders(cfg.Files - ownFiles - cfg.pinsMax()), opened: openFiles{names: map[*openFile]string{}}}
	e.files.pins.files, e.files.blobs.bytes = map[string]vfs.File{}, map[string]int64{}
	e.files.lent.files, e.files.lent.numbers = map[uint64]*checkedBlob{}, map[uint64]uint64{}
	names, err := cfg.FS.List(cfg.Dir)
	for _, name := range names {
		e.files.pin(cfg.FS.PathJoin(cfg.Dir, name))
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	} else if slices.ContainsFunc(names, showsUse) {
		if err = e.check(); err == nil && !cfg.ReadOnly {
			err = e.start()
		}
	}
	if err = cmp.Or(context.Cause(e.sound), e.explain(err)); err != nil {
		_ = e.Close()
		return nil, err
	}
	context.AfterFunc(e.working, func() { _ = e.Close() }) // Pebble would repeat what has failed without a pause
	return e, nil
}

// showsUse reports whether a file can only exist once the database is completely made.
func showsUse(name string) bool {
	return hasData(name) || strings.HasPrefix(name, "marker."+flushedMarker+".")
}

// check opens the database for reading, and looks for the damage that Pebble would not notice. With
// ReadOnly the database stays open.
func (e *Engine) check() error {
	o := e.options()
	defer o.FileCache.Unref()
	defer o.Cache.Unref()
	o.ReadOnly = true
	db, err := pebble.Open(e.cfg.Dir, o)
	if err != nil {
		return err
	}
	if e.cfg.ReadOnly {
		e.db.Store(db)
	} else {
		defer db.Close()
	}
	if err := e.checkManifest(db); err != nil {
		return err
	}
	for b := range db.DebugCurrentVersion().BlobFiles.All() { // nothing replaces the version of a read-only database
		name := e.files.blobPath(b.Physical.FileNum)
		e.files.blobs.add(name, int64(b.Physical.Size))
		e.files.lent.renumber(uint64(b.FileID), uint64(b.Physical.FileNum))
		if info, err := e.cfg.FS.Stat(name); err != nil {
			return err
		} else if uint64(info.Size()) != b.Physical.Size {
			return damaged(name, errors.New("the file has another size than it was written with"))
		}
	}
	return nil
}

// sequence returns the number of a database's next change.
func sequence(db *pebble.DB) uint64 {
	s := db.NewSnapshot()
	defer s.Close()
	return uint64(db.Metrics().Snapshots.EarliestSeqNum)
}

// create makes the database, in place of what an interrupted attempt has left. Pebble syncs the
// directory's entry in its parent.
func (e *Engine) create() error {
	if err := e.files.change(e.cfg.awaitDirectory); err != nil {
		return err
	}
	e.removeAll("marker.*")
	e.removeAll("OPTIONS-*")
	if err := e.start(); err != nil {
		e.fail(e.explain(err))
	}
	return e.Err()
}

// removeAll removes the files that match a pattern, or makes the Engine fail.
func (e *Engine) removeAll(pattern string) {
	names, _ := e.cfg.FS.List(e.cfg.Dir) // Pebble reports the error
	for _, name := range names {
		if found, _ := path.Match(pattern, name); found {
			_ = e.files.change(func() error { return e.cfg.FS.Remove(e.cfg.FS.PathJoin(e.cfg.Dir, name)) })
		}
	}
}

func (e *Engine) start() error {
	e.removeAll("*.log") // It is empty, but Pebble would flush it, and wait for a full disk forever.
	o := e.options()
	defer o.FileCache.Unref()
	defer o.Cache.Unref()
	db, err := pebble.Open(e.cfg.Dir, o)
	if err != nil {
		return err
	}
	if e.marker, _, err = atomicfs.LocateMarker(e.files, e.cfg.Dir, flushedMarker); err != nil {
		return cmp.Or(err, db.Close())
	}
	e.db.Store(db)
	return e.marker.RemoveObsolete()
}
