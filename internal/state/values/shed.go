package values

import (
	"slices"

	"veche/store"
)

// No request reads the disk's copy of a value that is in memory, so memory may have the last intact one. Each
// checkpoint at which shedding is due reads those copies, and the commands that follow it shed the values.

const (
	// shedEvery is the number of commands for each step of store.Store.Shed, so that a batch of them waits for few steps.
	shedEvery = 32
	// shedBatch is how many values are verified at a time, unless one has more than shedBatchValueMax bytes.
	shedBatch         = 64
	shedBatchValueMax = 32 << 10
)

// shed takes a step. If it cannot, it waits for another checkpoint, since the pause may be long.
func (d *Disk) shed() {
	if upTo := d.verified.Load(); !d.trusted() || !d.store.Shed(store.Revision(upTo)) {
		d.verified.CompareAndSwap(upTo, 0)
	}
}

// trusted reports whether no damage is known or suspected. It reads no value, so it does not show that any is intact.
func (d *Disk) trusted() (sound bool) {
	m := &d.damage
	m.with(func() { sound = len(m.wants) == 0 && !m.suspect && m.health.Found == 0 && m.health.Faults == 0 })
	return sound && m.lost.Load() == nil && !d.wasDamaged()
}

// verifySheddable returns the revision of a clone that has written a checkpoint, if shedding is due and the engine
// has an intact copy of each value to be shed. Otherwise it returns 0.
func (d *Disk) verifySheddable(clone *store.Store) store.Revision {
	if !clone.ShedDue() || !d.trusted() {
		return 0
	}
	for kvs := range slices.Chunk(clone.Sheddable(), shedBatch) {
		if !d.hasCopies(kvs) {
			d.damage.doubt()
			return 0
		}
	}
	return clone.Revision()
}

// hasCopies reports whether the engine has the intact values of some versions. A batch does not fill the engine's cache.
func (d *Disk) hasCopies(kvs []*store.KeyValue) bool {
	ids, copies, largest := make([]store.ValueID, len(kvs)), make([][]byte, len(kvs)), 0
	for i, kv := range kvs {
		ids[i], largest = kv.ValueID(), max(largest, kv.ValueSize())
	}
	if engine, ok := d.engine.(Batcher); ok && largest <= shedBatchValueMax {
		copies = engine.GetMany(ids)
	}
	for i, id := range ids {
		if copies[i] == nil {
			if _, err := d.read(id); err != nil {
				return false
			}
		} else if !id.Matches(copies[i]) {
			return false
		}
	}
	return true
}
