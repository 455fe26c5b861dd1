package sim

import "veche/raft"

type eventKind uint8

const (
	evDeliver  eventKind = iota + 1 // a message reaches node
	evWake                          // node's timer
	evTurn                          // node processes what has arrived
	evSynced                        // node's disk has finished a sync
	evApplied                       // node's applier has finished
	evSnapshot                      // node's snapshot file is written
	evKept                          // node's keeper has done its oldest work
	evPeerDown                      // peer's connections with node close, or its process has died
	evRestart                       // node's process starts
	evResume                        // node's process continues after a pause
	evClient                        // a client takes its next turn
	evExpire                        // a client gives up waiting
	evFault                         // the next fault
	evMend                          // a fault ends
	evRoom                          // node's disk has room again
	evStorm                         // calm turns into storm, or back
	evHolders                       // clients with leases, and the clock of these
	evForge                         // a voter takes its leader for dead
	evValues                        // a server reads, flushes or collects its values
)

// event is something that will happen. Only the fields that kind needs are set.
type event struct {
	at   raft.Time
	seq  uint64 // order of creation, for events at the same time
	kind eventKind
	node int
	peer int
	run  uint32 // of node's process; an event for an earlier process is dropped
	n    uint64
	data []byte
	sent raft.Time // of a message
	died bool      // peer's process is known to have died
}

// before orders events by time, then by creation, so that the order never depends on the
// layout of the heap.
func (e *event) before(o *event) bool {
	return e.at < o.at || e.at == o.at && e.seq < o.seq
}

// heap is a binary heap of events, the earliest on top.
type heap struct{ events []event }

func (h *heap) push(e event) {
	h.events = append(h.events, e)
	i := len(h.events) - 1
	for i > 0 {
		up := (i - 1) / 2
		if !e.before(&h.events[up]) {
			break
		}
		h.events[i] = h.events[up]
		i = up
	}
	h.events[i] = e
}

// pop removes and returns the earliest event. The heap must not be empty.
func (h *heap) pop() event {
	top := h.events[0]
	last := len(h.events) - 1
	e := h.events[last]
	h.events[last] = event{}
	h.events = h.events[:last]
	if last == 0 {
		return top
	}
	i := 0
	for {
		down := 2*i + 1
		if down >= last {
			break
		}
		if down+1 < last && h.events[down+1].before(&h.events[down]) {
			down++
		}
		if !h.events[down].before(&e) {
			break
		}
		h.events[i] = h.events[down]
		i = down
	}
	h.events[i] = e
	return top
}

// take removes and returns the event at position k of the heap.
func (h *heap) take(k int) event {
	e := h.events[k]
	rest := h.events
	last := len(rest) - 1
	rest[k] = rest[last]
	rest[last] = event{}
	h.events = rest[:0]
	for i := range last { // rebuilds the heap; take is rare
		h.push(rest[i])
	}
	return e
}

func (h *heap) len() int { return len(h.events) }

// next returns the time of the earliest event, or raft.Never if there is none.
func (h *heap) next() raft.Time {
	if len(h.events) == 0 {
		return raft.Never
	}
	return h.events[0].at
}
