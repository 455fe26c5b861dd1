package replica

import (
	"strings"
	"testing"

	"veche/raft"
)

// Goal: a large command is not forwarded again while a slow link carries it, even right after a small one.
func TestGroup_LargeCommandIsForwardedPatiently(t *testing.T) {
	w := newWorld(t, 3, nil)
	f, sent, asked, free := w.follower(), 0, 0, w.now
	w.delay = func(m *raft.Message) raft.Duration {
		if m.Kind != raft.KindPropose {
			return raft.Millisecond
		}
		if sent += len(m.Propose.Entries); len(m.Propose.Entries) == 0 {
			asked++
		}
		free = max(free, w.now) + raft.Time(raft.Millisecond+raft.Duration(len(m.Propose.Entries))*raft.Second/2)
		return raft.Duration(free - w.now)
	}
	w.propose(f, "small")
	w.run(raft.Second, func() bool { return sent > 0 })
	if r := w.end(w.propose(f, strings.Repeat("x", 256<<10))); r.Err != nil || sent != 2 || asked == 0 {
		t.Errorf("2 commands were sent %d times, with %d empty batches: %v", sent, asked, r.Err)
	}
}

// Goal: a loss costs a large command about as long as a small one. If no refusal arrives, it is still sent again.
func TestGroup_LostLargeCommandIsForwardedSoon(t *testing.T) {
	refusalTime := raft.Millisecond
	took := func(bytes, lost int, refusals bool) raft.Duration {
		w := newWorld(t, 3, nil)
		f := w.follower()
		began, sent := w.now, 0
		w.delay = func(m *raft.Message) raft.Duration {
			if m.Kind == raft.KindProposeReply {
				return refusalTime
			}
			return raft.Millisecond
		}
		w.drop = func(m *raft.Message) bool {
			if m.Kind == raft.KindPropose {
				sent++
				return sent <= lost
			}
			return m.Kind == raft.KindProposeReply && !refusals
		}
		if r := w.end(w.propose(f, strings.Repeat("x", bytes))); r.Err != nil || sent <= lost {
			t.Fatalf("%d messages, of which %d were lost: %v", sent, lost, r.Err)
		}
		return raft.Duration(w.now - began)
	}
	for lost := 1; lost <= 3; lost++ {
		if small, large := took(100, lost, true), took(1<<20, lost, true); large > small+10*raft.Millisecond {
			t.Errorf("with %d lost messages, a small command took %v and a large one %v", lost, small, large)
		}
	}
	took(256<<10, 1, false)
	refusalTime = raft.Second // further empty batches leave meanwhile
	if late := took(1<<20, 1, true); late < refusalTime || late > 2*refusalTime {
		t.Errorf("with slow refusals it took %v", late)
	}
}
