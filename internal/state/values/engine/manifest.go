package engine

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// Pebble takes any damage of its MANIFEST for a torn tail, returns to an earlier state, and deletes the
// later files. So each Flush records what was synced in the name of an empty file, the flushedMarker.
//
// The name has Pebble's sequence number, and a manifestPart. The number alone misses damage: a record has
// the number of the last change that was made, also if only a later record flushes that change. An earlier
// release writes only the number.
const (
	flushedMarker  = "flushed"
	markFormat     = "%d-%d-%d-%s" // sequence number, size, checksum, number of the file
	manifestPrefix = "MANIFEST-"
)

// A manifestPart describes the first bytes of a MANIFEST.
type manifestPart struct {
	number string // the end of its name
	size   int64
	sum    uint32
}

// A manifestFile is a MANIFEST that is being written.
type manifestFile struct {
	vfs.File
	written manifestPart
	synced  *atomic.Pointer[manifestPart]
}

func (m *manifestFile) Write(p []byte) (int, error) {
	sum := crc32.Update(m.written.sum, crc32.IEEETable, p) // a successful Write may change p
	n, err := m.File.Write(p)
	if n < len(p) { // the rest may follow once the disk has room
		sum = crc32.Update(m.written.sum, crc32.IEEETable, p[:n])
	}
	m.written.size, m.written.sum = m.written.size+int64(n), sum
	return n, err
}

func (m *manifestFile) Sync() error {
	err := m.File.Sync()
	if err == nil {
		m.synced.Store(new(m.written))
	}
	return err
}

// mark returns the value of the flushedMarker once the changes before a sequence number are flushed.
func (f *files) mark(next uint64) string {
	if p := f.manifest.Load(); p != nil {
		return fmt.Sprintf(markFormat, next, p.size, p.sum, p.number)
	}
	return fmt.Sprint(next)
}

// checkManifest returns an error unless the MANIFEST of db has all that the flushedMarker records.
func (e *Engine) checkManifest(db *pebble.DB) error {
	text, err := atomicfs.ReadMarker(e.cfg.FS, e.cfg.Dir, flushedMarker)
	if err != nil {
		return err
	}
	var flushed uint64
	var part manifestPart
	_, _ = fmt.Sscanf(text, markFormat, &flushed, &part.size, &part.sum, &part.number) // what is missing stays zero
	lacking := errors.New("the MANIFEST lacks records that were synced")
	if sequence(db) < flushed {
		return lacking
	}
	name := manifestPrefix + part.number
	if current, err := atomicfs.ReadMarker(e.cfg.FS, e.cfg.Dir, "manifest"); err != nil || current != name {
		return err // a later MANIFEST begins with the whole state, and Pebble does not open without that
	}
	file, err := e.cfg.FS.Open(e.cfg.FS.PathJoin(e.cfg.Dir, name))
	if err != nil {
		return err
	}
	defer file.Close()
	sum := crc32.NewIEEE()
	if n, err := io.Copy(sum, io.LimitReader(file, part.size)); err != nil {
		return err
	} else if n != part.size || sum.Sum32() != part.sum {
		return lacking
	}
	e.files.manifest.Store(&part) // Pebble begins another MANIFEST only at its first change
	return nil
}
