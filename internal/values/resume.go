package values

import "veche/store"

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
		return nil
	}
	return r.Disk.Put(id, value)
}

// stored returns the ids that the engine has.
func (d *Disk) stored() (*idSet, error) {
	have := newIDSet()
	err := d.engine.IDs(func(id store.ValueID) error { have.add(id); return nil })
	have.sort()
	return have, d.check(err)
}
