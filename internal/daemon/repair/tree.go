package repair

import (
	"fmt"
	"slices"

	"veche/internal/consensus/replica"
	"veche/internal/daemon/cli"
	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/raft"
)

// TreeText describes ZooKeeper's tree.
func TreeText(t api.TreeReport) string {
	sessions := cli.Grouped(uint64(t.Sessions)) + " sessions"
	if t.Sessions == 1 {
		sessions = "1 session"
	}
	return fmt.Sprintf("%s nodes and %s at zxid %#x, %s", cli.Grouped(uint64(t.Nodes)), sessions, t.Zxid, cli.SizeText(uint64(t.Size)))
}

// changesTree reports whether a log has a command for ZooKeeper's tree.
func changesTree(entries []raft.Entry) bool {
	return slices.ContainsFunc(entries, func(e raft.Entry) bool {
		command, err := replica.Command(e.Data)
		if level, _ := store.Level(command); err != nil || e.Kind != raft.EntryCommand || raft.Level(level) < raft.LevelRoom {
			return false
		}
		c, err := store.Decode(command)
		return err == nil && c.Tree != nil
	})
}
