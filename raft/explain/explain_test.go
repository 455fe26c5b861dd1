package explain

import (
	"strconv"
	"strings"
	"testing"

	"veche/raft"
)

// Goal: every event has words.
func TestEvent_EachHasWords(t *testing.T) {
	name := func(id raft.NodeID) string { return "S" + strconv.Itoa(int(id)) }
	for k := raft.EventStarted; int(k) < raft.EventKinds; k++ {
		if s := Event(&raft.Event{Kind: k, Peer: 2, Term: 3, Index: 4}, name); strings.Contains(s, "event") || s == "" {
			t.Errorf("event %d: %q", k, s)
		}
	}
	if got := Event(&raft.Event{Kind: raft.EventVoteRefused, Peer: 2, Term: 3, Reason: raft.ReasonStaleLog}, name); got != "refuses to vote for S2 in term 3: the candidate's log is behind" {
		t.Errorf("%q", got)
	}
}

// Goal: a transfer that has found no target names none.
func TestEvent_TransferWithoutATarget(t *testing.T) {
	got := Event(&raft.Event{Kind: raft.EventTransferAborted}, func(raft.NodeID) string { return "?" })
	if got != "finds nobody to hand over to" {
		t.Errorf("%q", got)
	}
}
