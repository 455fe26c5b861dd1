package values

import (
	"bytes"
	"fmt"
	"strconv"
	"testing"

	"veche/internal/consensus/replica"
	"veche/internal/state/store"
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
	repairer := m.NewRepairer()
	for repaired, data := range [][]byte{wrong, intact} {
		reply := raft.Message{From: 2, Value: &raft.Value{ID: id, Reply: true, Data: data}}
		repairer.Mend(replica.MendInput{Now: 1, Status: &status, Received: []raft.Message{reply},
			View: func(f func()) { f() }})
		if h := m.Health(); h.Repaired != uint64(repaired) || h.Damaged != 1-repaired {
			t.Fatalf("after answer %d: %+v", repaired+1, h)
		}
	}
	if got, err := m.Get(id); err != nil || !bytes.Equal(got, intact) {
		t.Errorf("it reads %d bytes, %v", len(got), err)
	}
}

// Goal: only the members that do not answer are awaited, however many values are damaged. Method: there are so
// many that each is asked for only every four seconds. Member 3 is down, and later member 2.
func TestMend_AwaitsOnlyTheSilent(t *testing.T) {
	m := newMember(t)
	for k := range 16 * askedMax {
		m.put(strconv.Itoa(k))
	}
	m.ok(m.engine.IDs(func(id store.ValueID) error { return m.Put(id, []byte(store.Placeholder)) }))
	status := raft.Status{Self: 1, Config: raft.Configuration{Voters: []raft.NodeID{1, 2, 3}}}
	for _, id := range status.Config.Voters {
		status.Config.Members = append(status.Config.Members, raft.Member{ID: id, Name: fmt.Sprint("n", uint64(id)), Level: raft.LevelNow})
	}
	repairer, in := m.NewRepairer(), replica.MendInput{Now: 1, Status: &status, View: func(f func()) { f() }}
	step := func(answering raft.NodeID) string {
		sent := repairer.Mend(in).Send
		in.Now, in.Received = in.Now+raft.Time(askEvery/2), nil
		for _, request := range sent {
			if request.To == answering {
				in.Received = append(in.Received, raft.Message{From: answering, Value: &raft.Value{ID: request.Value.ID, Reply: true}})
			}
		}
		return m.Health().Awaited
	}
	for in.Now < raft.Time(20*raft.Second) {
		if got := step(2); got != "n3" && in.Now > raft.Time(raft.Second) {
			t.Fatalf("after %d ms it waits for %q", in.Now/raft.Time(raft.Millisecond), got)
		}
	}
	for step(0) != "n2, n3" {
		if in.Now > raft.Time(40*raft.Second) {
			t.Fatal("it does not wait for a member that has stopped answering")
		}
	}
}

// Goal: a put in the member's own log repairs its value, and a put of another value under that key does not.
func TestMend_FindsACopyInTheLog(t *testing.T) {
	m := newMember(t)
	m.put("a")
	id := m.anID()
	value, err := m.Get(id)
	m.ok(err)
	intact, other := bytes.Clone(value), bytes.Clone(value)
	other[0] ^= 1
	m.engine.Damage(id, false)
	if _, err := m.Get(id); err == nil {
		t.Fatal("the damaged value is served")
	}
	var log []raft.Entry
	for _, value := range [][]byte{other, intact} {
		log = append(log, raft.Entry{Data: store.EncodePut(nil, &store.Put{Key: []byte("a"), Value: value})})
	}
	alone := raft.Configuration{Members: []raft.Member{{ID: 1, Level: raft.LevelNow}}, Voters: []raft.NodeID{1}}
	repairer := m.NewRepairer()
	in := replica.MendInput{Now: 1, Status: &raft.Status{Self: 1, Config: alone}, View: func(f func()) { f() }}
	repairer.Mend(in)
	in.Received = []raft.Message{{From: 1, Append: raft.Append{Entries: log}}}
	repairer.Mend(in)
	got, err := m.Get(id)
	m.ok(err)
	if !bytes.Equal(got, intact) {
		t.Error("the value was replaced by another one")
	}
}

// Goal: a command that needs a damaged value waits, so that its result is the same on all members. Others do not.
func TestBlockage_HoldsOnlyACommandWithDamage(t *testing.T) {
	m := newMember(t)
	m.put("a")
	id := m.anID()
	m.engine.Damage(id, false)
	_, damaged := m.GetNow(id)
	if damaged == nil {
		t.Fatal("the damaged value is served")
	}
	if m.Blockage(7, damaged) == nil {
		t.Error("the command fails on this member instead of waiting")
	}
	if m.Blockage(8, store.ErrCompacted) != nil {
		t.Error("a command waits that has failed on all members")
	}
}
