package values

import (
	"bytes"
	"io"
	"testing"

	"veche/internal/state/store"
	"veche/raft"
)

// newShedder returns a member that has the value of "a" in memory, and is too small to shed it.
func newShedder(t *testing.T) *member {
	m := newMember(t)
	m.budget = 1000
	m.NewStore()
	m.put("a", "b")
	return m
}

// sheds applies enough puts for shedding to become due and to end. It reports whether "a" has left memory.
func (m *member) sheds() bool {
	m.t.Helper()
	for range 2 * shedEvery {
		m.put("c")
	}
	res, err := m.store.Range(&store.Range{Key: []byte("a")})
	m.ok(err)
	shed := res.KVs[0].OnDisk()
	m.ok(res.KVs[0].Load(m))
	return shed
}

// Goal: a value leaves memory only if a checkpoint of the same store has just verified it on a sound disk. Method: a
// store that has outgrown its budget applies commands after each event.
func TestApplied_ShedsOnlySavedValues(t *testing.T) {
	for name, event := range map[string]func(*member){
		"saved":    func(m *member) { m.checkpoint() },
		"captured": func(m *member) { m.Checkpoint(raft.LevelFloor) },
		"refused": func(m *member) {
			m.SpareFrom(func(bool) int64 { return 0 })
			_ = m.Checkpoint(raft.LevelFloor)(io.Discard)
		},
		"damaged":  func(m *member) { m.checkpoint(); m.damage.doubt() },
		"paused":   func(m *member) { m.checkpoint(); m.damage.doubt(); m.sheds(); m.damage.suspect = false },
		"replaced": func(m *member) { write := m.Checkpoint(raft.LevelFloor); m.NewStore(); m.put("a"); m.save(write) },
	} {
		m := newShedder(t)
		m.sheds()
		if event(m); m.sheds() != (name == "saved") {
			t.Errorf("%s: the value is in the wrong place", name)
		}
	}
}

// Goal: a value stays in memory if its copy on disk was damaged unnoticed, and a scrub begins. Method: change or
// remove the copy of an early checkpoint.
func TestApplied_KeepsTheLastIntactCopy(t *testing.T) {
	for _, remove := range []bool{false, true} {
		m := newShedder(t)
		m.checkpoint()
		if !m.engine.Damage(m.anID(), remove) || m.sheds() {
			t.Fatalf("remove=%v: the value was not saved, or was shed unverified", remove)
		}
		if m.checkpoint(); m.sheds() || !m.damage.suspect {
			t.Fatalf("remove=%v: the checkpoint has missed the damage", remove)
		}
		m.checkpoint()
		if m.damage.suspect = false; m.sheds() { // as when the scrub begins
			t.Errorf("remove=%v: the value was shed before its repair", remove)
		}
	}
}

// Goal: a copy that is read in a batch is verified too. Method: the batch has the right value, or another.
func TestApplied_VerifiesABatch(t *testing.T) {
	for _, letter := range []string{"a", "x"} {
		m := newShedder(t)
		m.Disk.engine = fixedBatch{m.engine, [][]byte{bytes.Repeat([]byte(letter), 1000)}}
		m.sheds()
		if m.checkpoint(); m.sheds() != (letter == "a") {
			t.Errorf("%s: the value is in the wrong place", letter)
		}
	}
}

// stoppedCheck is an Engine that counts its reads, and a writer that fails after the first one.
type stoppedCheck struct {
	Engine
	reads int
}

func (c *stoppedCheck) Get(id store.ValueID) ([]byte, error) {
	c.reads++
	return c.Engine.Get(id)
}

func (c *stoppedCheck) Write(b []byte) (int, error) {
	if c.reads > 0 {
		return 0, io.ErrClosedPipe
	}
	return len(b), nil
}

// Goal: the check calls the snapshot's writer between its reads, so that a host sees its progress and can end it.
func TestCheckpoint_EndsItsCheckWithTheWriter(t *testing.T) {
	m := newMember(t)
	m.budget = 3000
	m.NewStore()
	m.put("a", "x", "y")
	m.sheds()
	c := &stoppedCheck{Engine: m.engine}
	m.Disk.engine = c
	if err := m.Checkpoint(raft.LevelFloor)(c); err != io.ErrClosedPipe || c.reads != 1 || m.damage.suspect || m.sheds() {
		t.Errorf("%v after %d reads; damage is suspected: %v", err, c.reads, m.damage.suspect)
	}
}
