package values

import (
	"bytes"
	"testing"

	"veche/internal/replica"
	"veche/raft"
)

// Goal: only a copy that matches the id repairs a value. Method: answer with a wrong copy, then with the right one.
func TestMend_TakesOnlyAnIntactCopy(t *testing.T) {
	m := newMember(t)
	m.put("a")
	id := m.anID()
	value, err := m.Get(id)
	m.ok(err)
	intact, wrong := bytes.Clone(value), bytes.Clone(value)
	wrong[0] ^= 1
	m.engine.Damage(id, false)
	if _, err := m.Get(id); err == nil {
		t.Fatal("the damaged value is served")
	}
	status := raft.Status{Self: 1, Config: raft.Configuration{Members: []raft.Member{{ID: 1}, {ID: 2, Level: raft.LevelNow}}, Voters: []raft.NodeID{1, 2}}}
	mender := m.NewMender()
	for repaired, data := range [][]byte{wrong, intact} {
		reply := raft.Message{From: 2, Value: &raft.Value{ID: id, Reply: true, Data: data}}
		mender.Mend(replica.MendInput{Now: 1, Status: &status, Received: []raft.Message{reply}, View: func(f func()) { f() }})
		if h := m.Health(); h.Repaired != uint64(repaired) || h.Damaged != 1-repaired {
			t.Fatalf("after answer %d: %+v", repaired+1, h)
		}
	}
	if got, err := m.Get(id); err != nil || !bytes.Equal(got, intact) {
		t.Errorf("it reads %d bytes, %v", len(got), err)
	}
}
