package successor

import (
	"testing"

	"veche/internal/state/store"
	"veche/raft"
)

// open has a member claim a store, and applies at most n of the commands that follow.
func open(t *testing.T, s *store.Store, self raft.NodeID, now Date, n int) {
	t.Helper()
	res := s.Apply(Claim(self, "", nil))
	commands := Opening(self, &res.Txn, now)
	for _, c := range commands[:min(n, len(commands))] {
		if err := s.Apply(c).Err; err != nil {
			t.Fatal(err)
		}
	}
}

// Goal: a store reaches the date once, wherever its opener restarts and whenever others claim it.
func TestOpening_RaisesOnce(t *testing.T) {
	for done := range 3 {
		s := store.New()
		open(t, s, 1, today, done)
		open(t, s, 2, today, 3)
		if unopened, opener := Unopened(s); !unopened || opener != "1" {
			t.Fatalf("after %d commands: unopened %v, by %q", done, unopened, opener)
		}
		open(t, s, 1, today+second, 3)
		open(t, s, 3, today+hour, 0) // it had read the store before all that, and now dies
		if unopened, _ := Unopened(s); unopened || s.Revision() != store.Revision(today+second)+2 {
			t.Errorf("after %d commands: unopened %v, at revision %d", done, unopened, s.Revision())
		}
		if open(t, s, 3, today+hour, 3); s.Keys() != 0 || s.Revision() != store.Revision(today+second)+3 {
			t.Errorf("a late claim leaves %d keys, and the revision %d", s.Keys(), s.Revision())
		}
	}
}

// Goal: only an opener that has never been in the cluster is replaced, and by one member. Method: it stops
// after each of its commands, and two others claim on what they have read then.
func TestOpening_TakesOverFromAnotherCluster(t *testing.T) {
	others := []raft.Member{{ID: 2}, {ID: 3}}
	if Claim(2, "1", &raft.Configuration{Members: []raft.Member{{ID: 1}, {ID: 2}}}) != nil ||
		Claim(2, "1", &raft.Configuration{Members: others, Removed: []raft.NodeID{1}}) != nil {
		t.Error("a member is replaced whose raise may still arrive")
	}
	for done := range 3 {
		s := store.New()
		open(t, s, 1, today, done)
		claim := func(self raft.NodeID) [][]byte {
			res := s.Apply(Claim(self, "1", &raft.Configuration{Members: others}))
			return Opening(self, &res.Txn, today+hour)
		}
		commands, meanwhile := claim(2), claim(3)
		for _, c := range commands {
			s.Apply(c)
		}
		afterwards := claim(3)
		if unopened, _ := Unopened(s); unopened || len(meanwhile)+len(afterwards) > 0 || s.Revision() != store.Revision(today+hour)+1 {
			t.Errorf("after %d commands: unopened %v, at revision %d; the other has %d and %d commands", done, unopened, s.Revision(), len(meanwhile), len(afterwards))
		}
	}
}

func TestUnopened_LeavesAStoreInUseAlone(t *testing.T) {
	s := store.New()
	if unopened, _ := Unopened(s); !unopened {
		t.Fatal("a new store is open")
	}
	s.Execute(&store.Command{Put: &store.Put{Key: []byte("job/1")}})
	if unopened, _ := Unopened(s); unopened {
		t.Error("the store of an earlier release would be raised and compacted")
	}
}
