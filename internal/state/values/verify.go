package values

import (
	"bytes"
	"io"

	"veche/internal/state/store"
)

// A Verified is the result of Verify.
type Verified struct {
	Any     bool            // the state refers to values on disk
	Damaged int             // the number of those that are missing or wrong
	First   []store.ValueID // the first VerifiedMax of them
}

// VerifiedMax is the most damaged values that Verify names.
const VerifiedMax = 1000

// Verify reads all values that the state of a snapshot file refers to. If none of them is there, the error is an
// ErrDamaged. open is called only if the engine is needed. progress is called with bytes after each value, and its
// error ends the call.
func Verify(state func() (io.Reader, error), open func() (Engine, error), progress func(done, total int64) error) (v Verified, err error) {
	var done, total int64
	err = scanCheckpoint(state, func(id store.ValueID) error { total += int64(id.Size()); return nil })
	if v.Any = total > 0; err != nil || !v.Any {
		return v, err
	}
	engine, err := open()
	if err != nil {
		return v, err
	}
	d, present := New(engine, 0, func(error) {}), false
	err = scanCheckpoint(state, func(id store.ValueID) error {
		_, err := d.read(id)
		if present = present || err != ErrMissing; repairable(err) {
			if v.Damaged++; len(v.First) < VerifiedMax {
				v.First = append(v.First, bytes.Clone(id))
			}
		} else if err != nil {
			return err
		}
		done += int64(id.Size())
		return progress(done, total)
	})
	if err == nil && !present && !d.wasDamaged() {
		err = ErrNoValues
	}
	return v, err
}

// scanCheckpoint yields the ids in a state until there is an error. A state with all its values has none.
func scanCheckpoint(state func() (io.Reader, error), yield func(store.ValueID) error) error {
	in, err := state()
	if err != nil {
		return err
	}
	head, scan, err := store.ScanSnapshot(in)
	if err != nil || !head.Checkpoint {
		return err
	}
	var failed error
	err = scan(func(id store.ValueID) {
		if failed == nil {
			failed = yield(id)
		}
	})
	if failed != nil {
		return failed
	}
	return err
}
