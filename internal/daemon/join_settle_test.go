package daemon

import (
	"testing"

	"veche/host"
	"veche/internal/daemon/config"
	"veche/raft"
	"veche/wal"
)

func TestUnsettled_ReplacesOnlyOnceItHasTheData(t *testing.T) {
	transfer := new(host.SnapshotProgress)
	for name, s := range map[string]*host.Status{"ready": {}, "receiving": {Receiving: transfer}, "loading": {Loading: transfer}} {
		s.Leader = 1
		s.Config = raft.Configuration{
			Members: []raft.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}, {ID: 3, Name: "b"}},
			Voters:  []raft.NodeID{1, 2}, Learners: []raft.NodeID{3},
		}
		changes, more := unsettled(s, NewSetup(new(config.Config)), &Origin{id: wal.Identity{Member: 3}})
		if !more || (len(changes) == 2) != (name == "ready") {
			t.Errorf("%s: it asks for %v, and more follows: %v", name, changes, more)
		}
	}
}
