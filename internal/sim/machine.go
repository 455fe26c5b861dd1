package sim

import (
	"bytes"
	"errors"
	"io"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
)

// machine is the state machine of a node: the real store, with the number of the client's
// operation in front of each command.
type machine struct {
	store *store.Store
	disk  valueDisk // nil if all values are in memory
	// applied is called with each command that was applied, and a digest of its result.
	applied func(index raft.Index, op uint64, answer uint64)
}

// valueDisk is a *values.Disk.
type valueDisk interface {
	store.Values
	Applied()
	Snapshot() func(io.Writer) error
	Restore(io.Reader) (*store.Store, error)
}

// Apply applies one command to the store.
func (m *machine) Apply(e replica.Entry) any {
	if len(e.Data) < 8 {
		m.applied(e.Index, 0, 0)
		return store.Result{Err: store.ErrMalformed}
	}
	apply := m.store.Replay
	if e.Asked {
		apply = m.store.Apply
	}
	res := apply(e.Data[8:])
	if weather && m.disk != nil {
		m.disk.Applied()
	}
	answer := mix(uint64(res.Kind), uint64(m.store.Revision()))
	if res.Kind == store.KindTxn && res.Txn.Succeeded {
		answer++
	}
	m.applied(e.Index, getUint64(e.Data), answer)
	return res
}

// Digest returns the store's digest.
func (m *machine) Digest() uint64 { return m.store.Digest() }

// Snapshot captures the store in constant time.
func (m *machine) Snapshot() func(io.Writer) error {
	if weather && m.disk != nil {
		return m.disk.Snapshot()
	}
	return m.store.Clone().WriteSnapshot
}

// Restore replaces the store by the contents of a snapshot.
func (m *machine) Restore(snapshot io.Reader) error {
	restore := store.Restore
	if weather && m.disk != nil {
		restore = m.disk.Restore
	}
	s, err := restore(snapshot)
	if weather && m.disk != nil && err == nil {
		err = s.WriteSnapshot(io.Discard) // so that a missing value is noticed at once
	}
	if err != nil {
		return errors.New("sim: a snapshot cannot be restored: " + err.Error())
	}
	m.store = s
	return nil
}

func (m *machine) value(key []byte) ([]byte, bool) {
	res, err := m.store.Range(&store.Range{Key: key})
	if err != nil || len(res.KVs) == 0 {
		return nil, false
	}
	if weather {
		_ = res.KVs[0].Load(m.disk) // the Disk reports its errors
	}
	return bytes.Clone(res.KVs[0].Bytes()), true
}

// version returns how often a key was put since it was created, or 0 if it does not exist.
func (m *machine) version(key []byte) int64 {
	res, err := m.store.Range(&store.Range{Key: key})
	if err != nil || len(res.KVs) == 0 {
		return 0
	}
	return res.KVs[0].Version
}
