package values

import (
	"io"
	"strconv"

	"veche/store"
)

// Verify reads all values that the state of a snapshot file refers to, and reports whether there are any.
// If one is missing or wrong, the error is an ErrDamaged. open is called only if the engine is needed.
// progress is called with bytes after each value, and its error ends the call.
func Verify(state io.Reader, open func() (Engine, error), progress func(done, total int64) error) (bool, error) {
	head, scan, err := store.ScanSnapshot(state)
	if err != nil || !head.Checkpoint {
		return false, err
	}
	needed := newIDSet()
	var done, total int64
	if err := scan(func(id store.ValueID) { needed.add(id); total += int64(id.Size()) }); err != nil {
		return false, err
	}
	needed.sort()
	engine, err := open()
	if err != nil {
		return false, err
	}
	d, missing := New(engine, 0, func(error) {}), len(needed.hashes)
	err = engine.IDs(func(id store.ValueID) error { // in the order of the disk
		if !needed.has(id) {
			return nil
		}
		if _, err := d.Get(id); err != nil {
			return err
		}
		missing, done = missing-1, done+int64(id.Size())
		return progress(done, total)
	})
	if err == nil && missing > 0 {
		err = damage(strconv.Itoa(missing) + " values are missing")
	}
	return total > 0, err
}
