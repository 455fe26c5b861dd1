package engine

import (
	"errors"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The file of the notes is not kept open, since most servers never write it.

// AppendNote implements values.Notebook. It overwrites a record that is not whole.
func (f *Folder) AppendNote(record []byte) {
	if f.cfg.isGone() {
		return
	}
	file, err := f.cfg.FS.OpenReadWrite(f.cfg.Notes, vfs.WriteCategoryUnspecified)
	if err != nil {
		return
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return
	}
	if info.Size() == 0 {
		restrict(f.cfg.FS, f.cfg.Notes)
	}
	_, _ = file.WriteAt(record, info.Size()-info.Size()%int64(len(record)))
}

// SyncNotes implements values.Notebook.
func (f *Folder) SyncNotes() {
	if f.cfg.isGone() {
		return
	}
	if file, err := f.cfg.FS.OpenReadWrite(f.cfg.Notes, vfs.WriteCategoryUnspecified); err == nil {
		_ = errors.Join(file.Sync(), file.Close(), syncDir(f.cfg.FS, f.cfg.FS.PathDir(f.cfg.Notes)))
	}
}

// ReadNotes implements values.Notebook.
func (f *Folder) ReadNotes() []byte {
	file, err := f.cfg.FS.Open(f.cfg.Notes)
	if err != nil {
		return nil
	}
	defer file.Close()
	records, _ := io.ReadAll(file) // those before an error are of use
	return records
}

// ReplaceNotes implements values.Notebook. After an error the old ones remain.
func (f *Folder) ReplaceNotes(records []byte) {
	if f.cfg.isGone() {
		return
	}
	next := f.cfg.Notes + ".tmp"
	if writeFile(f.cfg.FS, next, func(w io.Writer) error { _, err := w.Write(records); return err }) == nil {
		_ = f.cfg.FS.Rename(next, f.cfg.Notes)
	}
}
