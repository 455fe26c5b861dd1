package service

import (
	"bytes"
	"testing"

	"veche/host"
	"veche/internal/state/store"
)

// Goal: a snapshot has the state at the time of the call, and a damaged one changes
// nothing. Method: take a snapshot, write more, restore it in another machine, and
// again with one byte changed.
func TestMachine_SnapshotAndRestore(t *testing.T) {
	m := NewMachine()
	put := func(k, v string) {
		res := m.Apply(host.Entry{Data: store.EncodePut(nil, &store.Put{Key: []byte(k), Value: []byte(v)}), Asked: true}).(*store.Result)
		if res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	put("a", "1")
	snapshot := m.Snapshot()
	put("b", "2")
	other := NewMachine()
	var file bytes.Buffer
	if err := snapshot(&file); err != nil {
		t.Fatal(err)
	}
	b := file.Bytes()
	if err := other.Restore(bytes.NewReader(b)); err != nil {
		t.Fatal(err)
	}
	if StoreOf(other).Keys() != 1 || StoreOf(m).Keys() != 2 {
		t.Errorf("%d keys in the snapshot, %d beside it; want 1 and 2", StoreOf(other).Keys(), StoreOf(m).Keys())
	}
	broken := bytes.Clone(b)
	broken[len(broken)/2] ^= 1
	if err := other.Restore(bytes.NewReader(broken)); err == nil || StoreOf(other).Keys() != 1 {
		t.Errorf("a broken snapshot: %v, %d keys after it", err, StoreOf(other).Keys())
	}
}
