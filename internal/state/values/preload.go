package values

import (
	"slices"

	"veche/internal/state/store"
)

// A Batcher is an Engine that reads several values for less than a Get of each.
type Batcher interface {
	// GetMany returns a value or nil for each id. It may leave out any value, and Get tells why. The
	// values never change, and may be damaged. It is fastest if the ids are in order.
	GetMany(ids []store.ValueID) [][]byte
}

// Preload loads those of some versions on disk that the engine can read in one batch. The caller must
// still Load each, which deals with errors and repairs.
func (d *Disk) Preload(kvs []*store.KeyValue) {
	engine, ok := d.engine.(Batcher)
	if !ok || !d.InUse() || len(kvs) < 2 || d.damage.count.Load() > 0 {
		return
	}
	kvs = slices.DeleteFunc(slices.Clone(kvs), (*store.KeyValue).Paged)
	ids := make([]store.ValueID, len(kvs))
	for i, kv := range kvs {
		ids[i] = kv.ValueID()
	}
	for i, value := range engine.GetMany(ids) {
		if ids[i].Matches(value) && !d.damage.lost.Load().Has(ids[i]) {
			*kvs[i] = kvs[i].WithValue(value)
		}
	}
}
