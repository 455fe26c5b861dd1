package daemon

import (
	"testing"

	"veche/internal/daemon/config"
	"veche/internal/daemon/datadir"
	"veche/raft"
	"veche/wal"
)

// A converted founder keeps its old id, which --initial-cluster no longer yields. It starts
// again although it was never admitted.
func TestFormat2_FounderStartsAgainBeforeItIsAdmitted(t *testing.T) {
	disk := raft.Restored{Cut: raft.Base{Config: raft.Configuration{
		Members: []raft.Member{{ID: 1, Name: "n1"}, {ID: 2, Name: "n2"}}, Voters: []raft.NodeID{1, 2}}}}
	c := NewSetup(&config.Config{Name: "n1",
		Peers: []config.Peer{{Name: "n1", Addr: "127.0.0.1:1"}, {Name: "n2", Addr: "127.0.0.1:2"}}})
	core := c.raft(&Origin{id: wal.Identity{Member: 1}, known: true, initial: config.Founders(c.Peers)}, &disk)
	core.Group, core.Incarnation = datadir.Group, 7
	if _, err := raft.New(core, disk, 0); err != nil {
		t.Error(err)
	}
}
