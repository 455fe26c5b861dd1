package values

import (
	"io"
	"slices"

	"veche/internal/state/store"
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

// A Locator is a Cached Engine whose caches can be bypassed for some values, without a whole scrub.
type Locator interface {
	Cached
	// FilesOf returns the files that have some values.
	FilesOf(ids []store.ValueID) ([]string, error)
	// EmptyCache makes the next Get of each value read its file.
	EmptyCache()
}

// shed takes a step. If it cannot, it waits for another checkpoint, since the pause may be long.
func (d *Disk) shed() {
	if upTo := d.verified.Load(); !d.trusted() || !d.store.Shed(store.Revision(upTo)) {
		d.verified.CompareAndSwap(upTo, 0)
	}
}

// trusted reports whether no damage is known or suspected. It reads no value, so it does not show that any is intact.
func (d *Disk) trusted() (sound bool) {
	m := &d.damage
	m.with(func() { sound = len(m.wants) == 0 && !m.suspect && m.health.Found == 0 })
	return sound && d.faults() == 0 && m.lost.Load() == nil && !d.wasDamaged()
}

// verifySheddable returns the revision of a clone that has written a checkpoint to w, if shedding is due and the disk
// has an intact copy of each value to be shed. Otherwise it returns 0. Only w causes an error.
func (d *Disk) verifySheddable(clone *store.Store, w io.Writer) (store.Revision, error) {
	if !clone.ShedDue() || !d.trusted() {
		return 0, nil
	}
	if engine, ok := d.engine.(Locator); ok {
		engine.EmptyCache()
	}
	c := shedCheck{d: d, w: w, uncached: map[string]bool{}}
	for kvs := range slices.Chunk(clone.Sheddable(), shedBatch) {
		if !c.hasCopies(kvs) {
			if c.err == nil {
				d.damage.doubt()
			}
			return 0, c.err
		}
	}
	return clone.Revision(), nil
}

// A shedCheck is the state of verifySheddable.
type shedCheck struct {
	d        *Disk
	w        io.Writer
	err      error           // of w
	uncached map[string]bool // by file
}

// proceed reports whether the checkpoint is still wanted. A host counts an empty write as progress, and fails it when it stops.
func (c *shedCheck) proceed() bool {
	_, c.err = c.w.Write(nil)
	return c.err == nil
}

// hasCopies reports whether the disk has the intact values of some versions. A batch does not fill the engine's cache.
func (c *shedCheck) hasCopies(kvs []*store.KeyValue) bool {
	ids, copies, largest := make([]store.ValueID, len(kvs)), make([][]byte, len(kvs)), 0
	for i, kv := range kvs {
		ids[i], largest = kv.ValueID(), max(largest, kv.ValueSize())
	}
	if engine, ok := c.d.engine.(Locator); ok && !c.uncache(engine, ids) {
		return false
	}
	if engine, ok := c.d.engine.(Batcher); ok && largest <= shedBatchValueMax {
		copies = engine.GetMany(ids)
	}
	for i, id := range ids {
		if !c.proceed() {
			return false
		}
		if copies[i] == nil {
			if _, err := c.d.read(id); err != nil {
				return false
			}
		} else if !id.Matches(copies[i]) {
			return false
		}
	}
	return true
}

// uncache drops the files of some values from the kernel's cache, and reports whether the check can continue. A file
// that differs on the disk is a fault of the engine, which is then no longer trusted.
func (c *shedCheck) uncache(engine Locator, ids []store.ValueID) bool {
	names, err := engine.FilesOf(ids)
	for _, name := range names {
		if !c.uncached[name] {
			c.uncached[name] = true
			if engine.Uncache(name); !c.proceed() {
				return false
			}
		}
	}
	return err == nil
}
