package values

import (
	"bytes"
	"testing"

	"veche/internal/consensus/replica"
	"veche/raft"
)

// Goal: a member never applies an entry that it has given up, and the cluster still gets past that entry.
// Method: the leader restarts after the waiver, and has the value again. So has the other member.
func TestWaiver_OutlastsARestart(t *testing.T) {
	m := newMember(t)
	m.put("a")
	file, id := m.checkpoint(), bytes.Clone(m.anID())
	value, err := m.Get(id)
	m.ok(err)
	if m.Blockage(7, &DamageError{ID: id}) == nil || m.Waived(7) != nil {
		t.Fatal("it gives up an entry whose value may still come")
	}
	_ = m.Blockage(7, &DamageError{ID: id, noCopy: true})

	m = m.restart(file)
	if m.Waived(6) != nil || m.Waived(7) == nil || m.Health().Blocked != 7 {
		t.Fatalf("after the restart: %+v", m.Health())
	}
	status := raft.Status{Self: 1, Role: raft.Leader,
		Config: raft.Configuration{Members: []raft.Member{{ID: 1}, {ID: 2, Level: raft.LevelNow}}, Voters: []raft.NodeID{1, 2}}}
	repairer := m.NewRepairer()
	for second, stuck := range []raft.Index{0, 0, 0, 7} {
		log, reply := raft.Message{From: 1}, raft.Message{From: 2, Value: &raft.Value{ID: id, Reply: true, Data: value, Stuck: stuck}}
		out := repairer.Mend(replica.MendInput{Now: raft.Time(second+1) * raft.Time(raft.Second), Status: &status,
			Received: []raft.Message{log, reply}, View: func(f func()) { f() }})
		if out.Skip != stuck || len(out.Commands) != 0 {
			t.Fatalf("the other member has given up entry %d, and it skips %d and proposes %d commands", stuck, out.Skip, len(out.Commands))
		}
	}
	if m.put("b"); m.Waived(7) != nil {
		t.Error("the waiver holds for another state")
	}
}
