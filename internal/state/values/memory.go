package values

import (
	"bytes"
	"context"
	"sort"
	"sync"

	"veche/internal/state/store"
)

// Memory is an Engine for tests and simulations. The zero value is empty.
type Memory struct {
	mu      sync.Mutex // guards: values, changed
	values  map[string][]byte
	changed map[string][]byte // since the last Flush, with the value at that time or nil
	notes   []byte            // they outlast a Crash, as they outlast the end of a process
}

// InUse implements Engine.
func (m *Memory) InUse() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.values != nil
}

// Len returns the number of values.
func (m *Memory) Len() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.values)
}

// Put implements Engine.
func (m *Memory) Put(id store.ValueID, value []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.values == nil {
		m.values, m.changed = map[string][]byte{}, map[string][]byte{}
	}
	m.remember(id)
	m.values[string(id)] = bytes.Clone(value)
	return nil
}

func (m *Memory) remember(id store.ValueID) {
	if _, known := m.changed[string(id)]; !known {
		m.changed[string(id)] = m.values[string(id)]
	}
}

// Get implements Engine.
func (m *Memory) Get(id store.ValueID) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if value, found := m.values[string(id)]; found {
		return value, nil
	}
	return nil, ErrMissing
}

// IDs implements Engine.
func (m *Memory) IDs(yield func(store.ValueID) error) error {
	m.mu.Lock()
	ids := make([]string, 0, len(m.values))
	for id := range m.values {
		ids = append(ids, id)
	}
	m.mu.Unlock()
	sort.Strings(ids)
	for _, id := range ids {
		if err := yield(store.ValueID(id)); err != nil {
			return err
		}
	}
	return nil
}

// Drop implements Engine.
func (m *Memory) Drop(id store.ValueID) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.values != nil {
		m.remember(id)
		delete(m.values, string(id))
	}
	return nil
}

// Flush implements Engine.
func (m *Memory) Flush() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.changed)
	return nil
}

// Shrink implements Engine.
func (m *Memory) Shrink(context.Context) error { return m.Flush() }

// AppendNote implements Notebook.
func (m *Memory) AppendNote(record []byte) { m.notes = append(m.notes, record...) }

// SyncNotes implements Notebook.
func (m *Memory) SyncNotes() {}

// ReadNotes implements Notebook.
func (m *Memory) ReadNotes() []byte { return m.notes }

// ReplaceNotes implements Notebook.
func (m *Memory) ReplaceNotes(records []byte) { m.notes = records }

// Damage flips a bit of a value or removes it, as a disk might. A crash does not undo that. It reports
// whether the value was there.
func (m *Memory) Damage(id store.ValueID, remove bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	value := bytes.Clone(m.values[string(id)])
	if !id.Matches(value) {
		return false
	}
	value[len(value)/2] ^= 1
	if m.values[string(id)] = value; remove {
		delete(m.values, string(id))
	}
	if m.changed[string(id)] != nil {
		delete(m.changed, string(id))
	}
	return true
}

// Crash undoes the changes since the last Flush.
func (m *Memory) Crash() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, value := range m.changed {
		if m.values[id] = value; value == nil {
			delete(m.values, id)
		}
	}
	clear(m.changed)
}
