package values

import (
	"bytes"
	"testing"

	"veche/internal/state/store"
)

// fixedBatch is an Engine that answers each batch alike.
type fixedBatch struct {
	Engine
	found [][]byte
}

func (b fixedBatch) GetMany([]store.ValueID) [][]byte { return b.found }

// Goal: a batch loads no value that Get would refuse. Method: an intact, a damaged, an omitted and a lost one.
func TestPreload_TakesOnlyIntactValues(t *testing.T) {
	m := newMember(t)
	m.put("a", "b", "c", "d")
	res, err := m.store.Range(&store.Range{Key: []byte("a"), End: []byte("z")})
	m.ok(err)
	kvs := []*store.KeyValue{&res.KVs[0], &res.KVs[1], &res.KVs[2], &res.KVs[3]}
	m.apply(store.Command{Loss: &store.Loss{IDs: []store.ValueID{kvs[3].ValueID()}}})
	a, d := bytes.Repeat([]byte("a"), 1000), bytes.Repeat([]byte("d"), 1000)
	m.Disk.engine = fixedBatch{m.engine, [][]byte{a, a, nil, d}}
	m.Preload(kvs)
	for i, kv := range kvs {
		if kv.OnDisk() != (i > 0) {
			t.Errorf("%s is on disk: %v", kv.Key, kv.OnDisk())
		}
	}
}
