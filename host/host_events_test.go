package host

import (
	"log/slog"
	"strings"
	"testing"

	"veche/raft"
)

// Goal: a follower logs who leads, once. Method: the events of a member that has voted before it
// hears the leader, and of one that learns the term from the leader.
func TestEvents_FollowerLogsItsLeaderOnce(t *testing.T) {
	for _, named := range []raft.NodeID{0, 2} {
		var log strings.Builder
		h := &Host{log: slog.New(slog.NewTextHandler(&log, nil)), published: &published{}}
		h.handleEvents([]raft.Event{
			{Kind: raft.EventBecameFollower, Node: 1, Peer: named, Term: 3},
			{Kind: raft.EventLeaderKnown, Node: 1, Peer: 2, Term: 3},
		})
		if n := strings.Count(log.String(), "follows "+raft.NodeID(2).String()); n != 1 {
			t.Errorf("the log names the leader %d times:\n%s", n, &log)
		}
	}
}
