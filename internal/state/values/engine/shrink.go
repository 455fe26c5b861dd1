package engine

import (
	"cmp"
	"context"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// Shrink implements values.Engine. By compacting the ids, Pebble finds which values are garbage. Once that has
// begun, only a failure or damage interrupts it; see scheduler.
func (e *Engine) Shrink(ctx context.Context) error {
	if err := cmp.Or(e.Flush(), ctx.Err()); err != nil {
		return err
	}
	return e.use(func(db *pebble.DB) error {
		merge := e.shouldMerge(db)
		if merge {
			if err := e.touchFirst(db); err != nil {
				return err
			}
		}
		e.merging.Store(merge)
		defer e.merging.Store(false)
		compacting, cancel := context.WithCancel(context.Background())
		defer cancel()
		defer context.AfterFunc(e.sound, func() { e.scheduler.Unregister(); cancel() })()
		err := db.Compact(compacting, nil, []byte{0xff}, false)
		if err == nil && hasMiddleLevels(db) {
			// Compact ends at the level that was the last when it began. If Pebble has added one meanwhile,
			// the deletions have not reached their ids.
			err = db.Compact(compacting, nil, []byte{0xff}, false)
		}
		return cmp.Or(context.Cause(e.sound), e.explain(err))
	})
}

// hasMiddleLevels reports whether there are tables between the first level and the last.
func hasMiddleLevels(db *pebble.DB) bool {
	levels := db.Metrics().Levels
	return slices.ContainsFunc(levels[1:len(levels)-1], func(l pebble.LevelMetrics) bool { return l.TablesCount > 0 })
}

// shouldMerge reports whether the blob files are many and small, and the disk has room for a copy.
func (e *Engine) shouldMerge(db *pebble.DB) bool {
	blobs := db.Metrics().BlobFiles
	if blobs.LiveCount <= mergeFilesMin || blobs.LiveSize/blobs.LiveCount >= uint64(e.flushBytes.Load()/mergePart) {
		return false
	}
	disk, err := e.cfg.FS.GetDiskUsage(e.cfg.Dir)
	return err == nil && disk.AvailBytes > 2*blobs.LiveSize
}

// touchFirst puts the first value again, so that a compaction of the recent changes includes all tables.
func (e *Engine) touchFirst(db *pebble.DB) error {
	it, err := db.NewIter(nil)
	if err != nil {
		return e.explain(err)
	}
	if it.First() {
		if id, value := it.Key(), it.Value(); it.Error() == nil {
			err = e.write(len(id)+len(value), func(db *pebble.DB) error { return db.Set(id, value, pebble.NoSync) })
		}
	}
	return cmp.Or(err, e.explain(it.Close()))
}
