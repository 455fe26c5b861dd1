package values

import (
	"fmt"
	"strings"
	"testing"

	"veche/internal/replica"
	"veche/raft"
	"veche/store"
)

// withLastCopy runs a test for each way in which a member that is behind can have the only copy of a
// value in a peer's checkpoint. id is the one that the value has there.
func withLastCopy(t *testing.T, test func(t *testing.T, m, peer *member, id store.ValueID)) {
	for name, c := range map[string]struct {
		budget int64
		keeps  int // puts that keep the value
	}{
		"in memory":                   {budget: 1 << 20},
		"in memory, an older version": {budget: 1 << 20, keeps: 2},
		"on disk, an older version":   {keeps: 2},
	} {
		t.Run(name, func(t *testing.T) {
			m, peer := newMember(t), newMember(t)
			m.budget = c.budget
			m.NewStore()
			m.put("a")
			peer.put("a")
			peer.engine.Damage(peer.anID(), false)
			for range c.keeps {
				peer.apply(store.Command{Put: &store.Put{Key: []byte("a"), IgnoreValue: true}})
			}
			peer.compact()
			peer.collect(peer.checkpoint(), 1)
			test(t, m, peer, peer.anID())
		})
	}
}

// Goal: a snapshot does not replace the last copy of a value. Method: the Mender never runs, and the
// power fails after the restore.
func TestLastCopy_OutlastsASnapshot(t *testing.T) {
	withLastCopy(t, func(t *testing.T, m, peer *member, id store.ValueID) {
		file := peer.checkpoint()
		m.fetch(peer, file, 500, -1)
		if _, err := m.read(id); err != errMismatch { //nolint:errorlint // read wraps nothing
			t.Fatalf("the transfer has left no placeholder: %v", err)
		}
		m.NewStore() // as a server does, to free the memory
		m.restore(file)
		if value, err := m.restart(file).Get(id); err != nil || string(value) != strings.Repeat("a", 1000) {
			t.Errorf("it reads %d bytes, %v", len(value), err)
		}
	})
}

// Goal: the number of last copies has no limit. Method: their ids fill several lists.
func TestLastCopy_OfMoreValuesThanAreListed(t *testing.T) {
	m, peer := newMember(t), newMember(t)
	m.budget = 1 << 30
	m.NewStore()
	const count = wantsMax + 1000
	for k := range count {
		key := fmt.Sprintf("%02000d", k)
		m.put(key)
		peer.put(key)
	}
	m.ok(peer.engine.IDs(func(id store.ValueID) error { return m.Disk.put(id, []byte(store.Placeholder)) }))
	if m.copiedFrom(store.ValueID{}).limit == nil {
		t.Fatal("one list has them all")
	}
	if m.restore(peer.checkpoint()); m.state() != peer.state() || m.Health().Damaged != 0 {
		t.Errorf("another state; %+v", m.Health())
	}
}

// Goal: a member supplies the last copy before it has caught up.
func TestLastCopy_IsSuppliedAtOnce(t *testing.T) {
	withLastCopy(t, func(t *testing.T, m, _ *member, id store.ValueID) {
		request := raft.Message{From: 2, Value: &raft.Value{ID: id}}
		out := m.NewMender().Mend(replica.MendInput{Now: 1, Status: &raft.Status{Self: 1}, Received: []raft.Message{request}, View: func(f func()) { f() }})
		if len(out.Send) != 1 || !id.Matches(out.Send[0].Value.Data) {
			t.Errorf("it sends %d messages, and not the value", len(out.Send))
		}
	})
}

// Goal: a version that has kept an unreadable value is repaired once that can be read again. Method: a
// single server, whose engine loses the value during the put.
func TestLastCopy_RepairsTheNextVersion(t *testing.T) {
	m := newMember(t)
	m.put("a")
	first, value := m.anID(), []byte(strings.Repeat("a", 1000))
	m.engine.Damage(first, true)
	m.apply(store.Command{Put: &store.Put{Key: []byte("a"), IgnoreValue: true}})
	next := m.anID()
	m.ok(m.engine.Put(first, value))
	m.NewMender().Mend(replica.MendInput{Now: 1, Status: &raft.Status{Self: 1}, View: func(f func()) { f() }})
	if _, err := m.Get(next); err != nil || m.Health().Repaired != 1 {
		t.Errorf("%v; %+v", err, m.Health())
	}
}

// Goal: an older version with other bytes is no copy. Method: the peer overwrites the value with one of the same length.
func TestLastCopy_IsNoOtherValue(t *testing.T) {
	m, peer := newMember(t), newMember(t)
	m.put("a")
	peer.put("a")
	peer.apply(store.Command{Put: &store.Put{Key: []byte("a"), Value: []byte(strings.Repeat("b", 1000))}})
	peer.compact()
	file := peer.checkpoint()
	peer.collect(file, 1)
	id := peer.anID()
	peer.engine.Damage(id, false)
	m.fetch(peer, file, 500, -1)
	m.restore(file)
	if h := m.Health(); h.Damaged != 1 || h.Repaired != 0 {
		t.Errorf("%+v", h)
	}
}
