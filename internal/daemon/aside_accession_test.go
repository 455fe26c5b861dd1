package daemon

import (
	"testing"

	"veche/raft"
)

// Goal: an empty directory that has only heard of its id's removal from a leader has not taken part, and so comes back.
func TestAccession_EmptyDirectoryNeedsItsVote(t *testing.T) {
	var a accession
	if a.note(raft.Event{Kind: raft.EventLeaderKnown, Peer: 2}); a.tookPart(true) || !a.tookPart(false) {
		t.Error("a leader alone counts for an empty directory, or does not for another")
	}
	if a.note(raft.Event{Kind: raft.EventAdmitted}); !a.tookPart(true) {
		t.Error("a voter has not taken part")
	}
}
