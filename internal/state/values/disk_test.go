package values

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"veche/internal/state/store"
	"veche/raft"
)

// member is a Disk that keeps all large values in its engine, and its store.
type member struct {
	*Disk
	t       testing.TB
	engine  *Memory
	log     []raft.Entry // the commands that a transfer may search
	stopped error
}

func newMember(t testing.TB) *member { return start(t, new(Memory)) }

func start(t testing.TB, engine *Memory) *member {
	m := &member{t: t, engine: engine}
	m.Disk = New(engine, 0, func(err error) { m.stopped = err })
	m.NewStore()
	return m
}

// restart returns the member after a power cut, with the state of a file.
func (m *member) restart(file []byte) *member {
	m.t.Helper()
	m.engine.Crash()
	next := start(m.t, m.engine)
	next.restore(file)
	return next
}

func (m *member) restore(file []byte) {
	m.t.Helper()
	_, err := m.Restore(bytes.NewReader(file))
	m.ok(err)
}

func (m *member) ok(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *member) apply(c store.Command) {
	m.t.Helper()
	m.ok(m.store.Execute(&c).Err)
	m.Applied()
}

// put sets each key to a value of 1,000 bytes.
func (m *member) put(keys ...string) {
	m.t.Helper()
	for _, key := range keys {
		m.apply(store.Command{Put: &store.Put{Key: []byte(key), Value: []byte(strings.Repeat(key[:1], 1000))}})
	}
}

func (m *member) compact() {
	m.t.Helper()
	m.apply(store.Command{Compact: &store.Compact{Revision: m.store.Revision()}})
}

func (m *member) save(write func(io.Writer) error) []byte {
	m.t.Helper()
	var file bytes.Buffer
	m.ok(write(&file))
	return file.Bytes()
}

func (m *member) checkpoint() []byte { return m.save(m.Checkpoint(raft.LevelFloor)) }

// state returns a snapshot, for which all values are read.
func (m *member) state() string { return string(m.save(m.Snapshot())) }

// collect collects by a file, after which the engine must have a number of values.
func (m *member) collect(file []byte, left int) {
	m.t.Helper()
	if m.ok(m.Collect(m.t.Context(), bytes.NewReader(file))); m.engine.Len() != left {
		m.t.Fatalf("%d values are left, want %d", m.engine.Len(), left)
	}
}

// anID returns the id of the oldest value.
func (m *member) anID() (first store.ValueID) {
	_ = m.engine.IDs(func(id store.ValueID) error { first = id; return io.EOF })
	return first
}

// Goal: a power cut after a checkpoint loses none of its values. Method: compare the states.
func TestCheckpoint_SurvivesAPowerCut(t *testing.T) {
	m := newMember(t)
	m.put("a", "b", "a")
	want, file := m.state(), m.checkpoint()
	if m.put("c"); m.restart(file).state() != want || m.engine.Len() != 3 {
		t.Errorf("another state, or %d values", m.engine.Len())
	}
}

// Goal: files have all values until every member can fetch them; then a checkpoint is due once.
// Method: a file that was written below the floor, in the same process and after a restart.
func TestCheckpoint_WaitsForTheFloor(t *testing.T) {
	m := newMember(t)
	m.put("a")
	file := m.save(m.Checkpoint(raft.LevelHeir))
	if string(file) != m.state() {
		t.Fatal("the file is no snapshot")
	}
	for _, m := range []*member{m, m.restart(file)} {
		if m.Due(raft.LevelHeir) || !m.Due(raft.LevelFloor) || m.Due(raft.LevelFloor) || len(m.checkpoint()) > 100 {
			t.Error("a checkpoint is not due exactly once, at the floor")
		}
	}
}

// Goal: a damaged or missing value is an error, and is put up for repair. Method: change the engine's.
func TestDisk_NoticesDamage(t *testing.T) {
	for name, harm := range map[string]func(*Memory, store.ValueID) error{
		"changed": func(e *Memory, id store.ValueID) error { return e.Put(id, make([]byte, id.Size())) },
		"short":   func(e *Memory, id store.ValueID) error { return e.Put(id, []byte("a")) },
		"missing": (*Memory).Drop,
	} {
		m := newMember(t)
		m.put("a")
		id := m.anID()
		m.ok(harm(m.engine, id))
		if value, err := m.Get(id); value != nil || !errors.As(err, new(*DamageError)) || m.stopped != nil || m.Health().Damaged != 1 {
			t.Errorf("%s: %d bytes, %v; it stops with %v", name, len(value), err, m.stopped)
		}
	}
}

// Goal: a checkpoint whose values do not fit on the disk fails without harm. Method: two values are in memory.
func TestCheckpoint_NeedsRoomForItsValues(t *testing.T) {
	m := &member{t: t, engine: new(Memory)}
	m.Disk = New(m.engine, 2500, func(err error) { m.stopped = err })
	m.NewStore()
	spare := int64(1999)
	m.SpareFrom(func(bool) int64 { return spare })
	m.put("a", "a", "b")
	if err := m.Checkpoint(raft.LevelFloor)(io.Discard); err == nil || m.stopped != nil || m.engine.Len() != 1 {
		t.Fatalf("without room: %v, stopped by %v, %d values on disk", err, m.stopped, m.engine.Len())
	}
	spare = 2000
	m.checkpoint()
	spare = -1 // all values are saved now
	if m.checkpoint(); m.engine.Len() != 3 {
		t.Errorf("%d values are on disk", m.engine.Len())
	}
}

// Goal: a store that fits in memory again frees its garbage, although the disk has no room for a copy of its values.
func TestCheckpoint_RefersToFewValuesOnAFullDisk(t *testing.T) {
	m := &member{t: t, engine: new(Memory)}
	m.Disk = New(m.engine, 2500, func(err error) { m.stopped = err })
	m.NewStore()
	spare := int64(1 << 20)
	m.SpareFrom(func(bool) int64 { return spare })
	m.put("a", "a", "a", "a")
	m.checkpoint()
	if m.compact(); string(m.checkpoint()) != m.state() {
		t.Fatal("with room, the file does not have the values")
	}
	spare = 500
	file := m.checkpoint()
	want := m.state()
	if m.put("b"); string(m.checkpoint()) != m.state() {
		t.Error("without room to put a value, the file does not have the values")
	}
	m.collect(file, 1)
	if spare = 1500; string(m.checkpoint()) != m.state() || m.engine.Len() != 1 {
		t.Errorf("without garbage, the file does not have the values, or %d are on disk", m.engine.Len())
	}
	if len(file) > 100 || m.restart(file).state() != want {
		t.Errorf("without room, the file has %d bytes, or another state", len(file))
	}
}
