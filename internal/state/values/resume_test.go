package values

import (
	"bytes"
	"testing"

	"veche/internal/state/store"
	"veche/raft"
)

// counting is an Engine that counts its puts.
type counting struct {
	Memory
	puts int
}

func (c *counting) Put(id store.ValueID, value []byte) error {
	c.puts++
	return c.Memory.Put(id, value)
}

// Goal: a migration writes each value once, however often it is interrupted or repeated, and still asks
// for a checkpoint. Method: restore half of a snapshot, and then all of it twice.
func TestRestore_ContinuesAMigration(t *testing.T) {
	from := newMember(t)
	from.put("a", "b", "c", "d", "e", "f")
	file, engine := from.store.Snapshot(), new(counting)
	if _, err := New(engine, 0, nil).Restore(bytes.NewReader(file[:len(file)/2])); err == nil || engine.puts == 0 {
		t.Fatalf("half a snapshot: %v, after %d puts", err, engine.puts)
	}
	for range 2 {
		d := New(engine, 0, nil)
		st, err := d.Restore(bytes.NewReader(file))
		from.ok(err)
		if engine.puts != 6 || !bytes.Equal(st.Snapshot(), file) || !d.Due(raft.LevelFloor) {
			t.Fatalf("there were %d puts of 6 values, the store differs, or no checkpoint is due", engine.puts)
		}
	}
}
