package service

import (
	"bytes"
	"errors"
	"testing"

	"veche/host"
	"veche/internal/values"
	"veche/raft"
	"veche/store"
)

// Goal: a member without a disk refuses a checkpoint before it installs it, and takes a snapshot. Method:
// offer it what a member with a disk writes below the floor and at it.
func TestMachine_WithoutADiskRefusesACheckpoint(t *testing.T) {
	m := NewMachine()
	KeepOnDisk(m, values.New(new(values.Memory), 0, func(err error) { t.Error(err) }))
	m.Apply(host.Entry{Data: store.EncodePut(nil, &store.Put{Key: []byte("a"), Value: make([]byte, 1000)})})
	for floor, want := range map[raft.Level]error{0: nil, raft.LevelFloor: store.ErrCheckpoint} {
		var file bytes.Buffer
		if err := m.Annex().Checkpoint(floor)(&file); err != nil {
			t.Fatal(err)
		}
		other := NewMachine()
		if b, err := other.Annex().Lacking(bytes.NewReader(file.Bytes())); b != nil || !errors.Is(err, want) {
			t.Errorf("floor %d: it lacks %v, %v", floor, b, err)
		}
		if err := other.Restore(&file); !errors.Is(err, want) || (other.Digest() == m.Digest()) != (want == nil) {
			t.Errorf("floor %d: it restores with %v", floor, err)
		}
	}
}
