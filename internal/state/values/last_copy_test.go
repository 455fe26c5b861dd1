package values

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
	"veche/raft"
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

// Goal: a snapshot does not replace the last copy of a value. Method: the Repairer never runs, and the power
// fails before the restore.
func TestLastCopy_OutlastsASnapshot(t *testing.T) {
	withLastCopy(t, func(t *testing.T, m, peer *member, id store.ValueID) {
		file := peer.checkpoint()
		if m.fetch(peer, file, 500, -1); m.Health() != (Health{}) {
			t.Errorf("the member counts the peer's damage as its own: %+v", m.Health())
		}
		if value, err := m.restart(file).Get(id); err != nil || string(value) != strings.Repeat("a", 1000) {
			t.Errorf("it reads %d bytes, %v", len(value), err)
		}
	})
}

// Goal: the log supplies any number of last copies, each for its own key. Method: the member has applied nothing.
// Its log lacks the first put, whose bytes are the same as those of the others.
func TestLastCopy_IsTakenFromTheLog(t *testing.T) {
	m, peer := newMember(t), newMember(t)
	const count = wantsMax + 1000
	for k := range count {
		put := &store.Put{Key: fmt.Append(nil, k), Value: bytes.Repeat([]byte{1}, store.SmallValueMax+1)}
		if peer.apply(store.Command{Put: put}); k > 0 {
			m.log = append(m.log, raft.Entry{Data: store.EncodeTxn(nil, &store.Txn{Then: []store.Op{{Put: put}}})})
		}
	}
	file := peer.checkpoint()
	m.ok(peer.engine.IDs(func(id store.ValueID) error {
		peer.engine.Damage(id, false)
		return nil
	}))
	if m.fetch(peer, file, 64<<10, -1); m.engine.Len() != count || m.Health().Damaged != 1 {
		t.Errorf("%d values; %+v", m.engine.Len(), m.Health())
	}
}

// Goal: a placeholder does not overwrite a value that the member has put since the transfer began.
func TestLastCopy_IsPutDuringTheTransfer(t *testing.T) {
	m, peer := newMember(t), newMember(t)
	peer.put("a")
	file, id := peer.checkpoint(), peer.anID()
	b := m.lacking(file)
	m.put("a")
	m.ok(b.Write(append(bytes.Clone(id), make([]byte, id.Size())...)))
	m.ok(b.Finish())
	if _, err := m.restart(file).Get(id); err != nil {
		t.Error(err)
	}
}

// Goal: a member supplies the last copy before it has caught up.
func TestLastCopy_IsSuppliedAtOnce(t *testing.T) {
	withLastCopy(t, func(t *testing.T, m, _ *member, id store.ValueID) {
		request := raft.Message{From: 2, Value: &raft.Value{ID: id}}
		out := m.NewRepairer().Mend(replica.MendInput{Now: 1, Status: &raft.Status{Self: 1},
			Received: []raft.Message{request}, View: func(f func()) { f() }})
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
	m.NewRepairer().Mend(replica.MendInput{Now: 1, Status: &raft.Status{Self: 1}, View: func(f func()) { f() }})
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
