package engine

import (
	"bytes"
	"math"

	"github.com/cockroachdb/pebble/v2"
)

// A Reserve holds disk space for the Engine.
type Reserve interface {
	// Retry returns err, unless that means a full disk. Then it makes room for some bytes, and calls again.
	Retry(err error, bytes int, again func() error) error
	// Refill takes the space of a file that was removed.
	Refill()
}

// Fit adapts the Engine to its disk. working is the space for its working files, and room is how much it
// could still write, including the Reserve.
func (e *Engine) Fit(working, room int64) {
	e.flushBytes.Store(min(int64(e.cfg.bufferBytes()), working/4))
	_ = e.use(func(db *pebble.DB) error {
		m := db.Metrics()
		allowed := garbageAllowed(m, e.files.blobs.largest(), room)
		before := math.Float64frombits(e.garbage.Swap(math.Float64bits(allowed)))
		if has := 1 - float64(m.BlobFiles.ReferencedValueSize)/float64(m.BlobFiles.ValueSize); allowed < has && has <= before {
			_, _ = db.AsyncFlush() // Pebble looks for rewrites after a flush, and reports a failure itself
		}
		return nil
	})
}

// garbageAllowed returns the part of the blob files that may be dropped values. It is 1, which stops rewrites,
// if there may be no room for one: a rewrite that failed would fail again after each restart.
func garbageAllowed(m *pebble.Metrics, largest, room int64) float64 {
	blobs := m.BlobFiles
	if uint64(room)/garbageRoomPart > blobs.LiveSize || blobs.ValueSize == 0 {
		return garbageRatio
	}
	// Pebble takes the emptiest file, which is no fuller than the average.
	if all := float64(blobs.ValueSize); float64(largest)*float64(blobs.ReferencedValueSize)/all <= float64(room) {
		return min(max(float64(room)/garbageRoomPart/all, garbageRatioMin), garbageRatio)
	}
	return 1
}

// has reports whether a value was put before the Engine was opened, and is still intact. A restart puts all
// values again that the log has, and a full disk has no room for second copies.
func (e *Engine) has(id, value []byte) bool {
	if last := e.lastOld(); last == "" || string(id) > last {
		return false
	}
	old, err := e.Get(id)
	return err == nil && bytes.Equal(old, value)
}

// lastID returns the highest id, or "" if there is none or it cannot be read.
func lastID(db *pebble.DB) (id string) {
	if it, err := db.NewIter(nil); err == nil {
		if it.Last() {
			id = string(it.Key())
		}
		_ = it.Close() // Pebble reports damage to the Engine
	}
	return id
}
