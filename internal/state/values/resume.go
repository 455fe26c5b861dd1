package values

import "veche/internal/state/store"

// resumed are the Values of a store that is read from a snapshot with all values. They leave out what the
// engine has, so that an interrupted migration continues, and no restart needs space for another copy.
type resumed struct {
	*Disk
	have *idSet // nil before the first Put, and once the snapshot is read
	puts int    // including those that were left out
	done bool
}

func (r *resumed) Put(id store.ValueID, value []byte) (err error) {
	if r.done {
		return r.Disk.Put(id, value)
	}
	if r.have == nil {
		if r.have, err = r.stored(); err != nil {
			return err
		}
	}
	if r.puts++; r.have.has(id) {
		if _, err := r.read(id); err == nil {
			return nil
		}
	}
	return r.Disk.Put(id, value)
}

// Get tells a store that is being read only whether a value is there. It may be damaged.
func (r *resumed) Get(id store.ValueID) ([]byte, error) {
	if r.done {
		return r.Disk.Get(id)
	}
	switch _, err := r.read(id); {
	case err == ErrMissing && !r.wasDamaged():
		return nil, ErrNoValues
	case err != nil && !repairable(err):
		return nil, err
	}
	return nil, nil
}

// wasDamaged reports whether damage may have cost the engine all its values.
func (d *Disk) wasDamaged() bool {
	medium, ok := d.engine.(Medium)
	return ok && medium.WasDamaged()
}

// stored returns the ids that the engine has.
func (d *Disk) stored() (*idSet, error) {
	have := newIDSet()
	err := d.engine.IDs(func(id store.ValueID) error { have.add(id); return nil })
	have.sort()
	return have, d.check(err)
}
