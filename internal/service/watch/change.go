package watch

import "veche/internal/state/store"

// A change is what an event is made of. Its values may be on disk.
type change struct {
	store.Change
	prev *store.KeyValue // nil if there is none, or if it is not wanted
}

// changeIn returns a change of a store, with its previous version if prev is set.
func changeIn(st *store.Store, c store.Change, prev bool) change {
	if !prev {
		return change{Change: c}
	}
	return change{c, st.Previous(c)}
}

// versions yields the versions whose values are in the event.
func (c *change) versions(yield func(*store.KeyValue) bool) {
	if (c.Deleted() || yield(c.KV)) && c.prev != nil {
		yield(c.prev)
	}
}

// onDisk returns the size of the values that load loads.
func (c *change) onDisk() (n int) {
	for kv := range c.versions {
		if kv.OnDisk() {
			n += kv.ValueSize()
		}
	}
	return n
}

// load loads the values of a change. The caller must have a hold from before it read the change.
func (h *Hub) load(c *change) (err error) {
	if !c.Deleted() {
		c.KV, err = h.cfg.Store.Loaded(c.KV)
	}
	if err == nil {
		c.prev, err = h.cfg.Store.Loaded(c.prev)
	}
	return err
}
