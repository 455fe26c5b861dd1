package daemon

import (
	"testing"
	"time"

	"veche/internal/dev/testenv"
	"veche/raft"
)

// Goal: a member that a leader has only told of its removal does not count as one that was removed while it ran.
func TestAccession_FirstWordOfALeaderDoesNotCount(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var a accession
		<-time.After(ledAfter)
		if a.note(raft.Event{Kind: raft.EventLeaderKnown, Peer: 2}); a.wasLed() {
			t.Error("it counts at once")
		}
		<-time.After(ledAfter)
		if a.note(raft.Event{Kind: raft.EventLeaderKnown, Peer: 3}); !a.wasLed() {
			t.Error("it does not count later")
		}
	})
}
