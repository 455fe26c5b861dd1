package transport

import (
	"sync"
	"testing"

	"veche/raft"
)

// Goal: the calls for a run alternate, beginning with PeerUp, one at a time, and the last
// one matches the connections. Method: many goroutines join and leave, each in its own
// order.
func TestPresence_CallsAlternate(t *testing.T) {
	var calls sync.Mutex // held during a call: a second one at once would be seen
	state := map[run]bool{}
	told := 0
	tell := func(up bool) func(raft.NodeID, raft.Boot) {
		return func(p raft.NodeID, b raft.Boot) {
			if !calls.TryLock() {
				t.Error("two calls at once")
				return
			}
			defer calls.Unlock()
			if state[run{p, b}] == up {
				t.Errorf("told up=%v of %d.%d twice", up, p, b)
			}
			state[run{p, b}] = up
			told++
		}
	}
	p := &presence{up: tell(true), down: tell(false), runs: map[run]*counted{}}
	var all sync.WaitGroup
	for g := range 8 {
		all.Go(func() {
			for i := range 2000 {
				k := &link{hello: Hello{From: raft.NodeID((g + i) % 3), Boot: raft.Boot(i % 2)}}
				p.join(k)
				p.leave(k)
			}
		})
	}
	all.Wait()
	for r, up := range state {
		if up {
			t.Errorf("%v was left up", r)
		}
	}
	if len(p.runs) != 0 || len(p.pending) != 0 || told == 0 {
		t.Fatalf("left %v %v, told %d", p.runs, p.pending, told)
	}
}
