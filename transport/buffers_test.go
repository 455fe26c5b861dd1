package transport

import (
	"testing"

	"veche/raft"
)

// Goal: the entries for a member that catches up are not copied again and again while they are queued.
func TestQueue_BurstIsCopiedFewTimes(t *testing.T) {
	limits, _ := Limits{}.withDefaults()
	q, copied := newQueue(LaneBulk, &limits), 0
	m := raft.Message{Kind: raft.KindAppend, Append: raft.Append{Entries: []raft.Entry{{Kind: raft.EntryCommand, Data: make([]byte, 512<<10)}}}}
	for range 16 {
		before := q.buf
		if q.put(&m); &q.buf[0] != &before[0] {
			copied += len(before)
		}
	}
	if q.count != 16 || copied > 2*len(q.buf) {
		t.Errorf("%d bytes were copied for %d messages of together %d", copied, q.count, len(q.buf))
	}
}
