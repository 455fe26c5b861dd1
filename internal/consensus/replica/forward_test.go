package replica

import (
	"strings"
	"testing"

	"veche/raft"
)

// Goal: a large command is not forwarded again while a slow link may carry it, but it is if it was lost.
func TestGroup_LargeCommandIsForwardedPatiently(t *testing.T) {
	for lost := range 2 {
		w := newWorld(t, 3, nil)
		f, sent := w.follower(), 0
		w.drop = func(m *raft.Message) bool {
			if m.Kind != raft.KindPropose {
				return false
			}
			sent++
			return sent <= lost
		}
		w.delay = func(m *raft.Message) raft.Duration {
			return raft.Millisecond + raft.Duration(len(m.Propose.Entries))*raft.Second
		}
		if r := w.end(w.propose(f, strings.Repeat("x", 256<<10))); r.Err != nil || sent != lost+1 {
			t.Errorf("it was sent %d times, and lost %d times: %v", sent, lost, r.Err)
		}
	}
}
