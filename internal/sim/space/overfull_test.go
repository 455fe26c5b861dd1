package space

import (
	"fmt"
	"testing"

	"veche/internal/state/store"
	"veche/raft"
	"veche/wal"
)

// Goal: a member whose volume is full of garbage frees it, although that takes a new snapshot first.
// Method: the majority needs it for a store that nearly fills its volume, and that store then shrinks to fit in memory.
func TestSpace_OverfullMemberFreesItsGarbage(t *testing.T) {
	runSeeds(t, shrinkWhenOverfull, "no room for a copy of the values")
}

func shrinkWhenOverfull(seed uint64, count map[string]int) {
	w := emptyWorld(seed, count)
	for i, volume := range []int64{200, 700, 700} {
		w.add(&machine{id: raft.NodeID(i + 1), files: wal.NewMemFS(), volume: volume << 20, memory: 400 << 20})
	}
	for _, m := range w.machines {
		w.start(m)
	}
	w.run(raft.Second, nil)
	size, left := (155+w.rand.Int64N(10))<<20, (30+w.rand.Int64N(10))<<20
	w.putUntil(100, func() bool { return w.machines[1].member.rules.Usage.Size >= size })
	small := w.machines[0].member
	pick(w, w.machines[1:]).member.kill()
	if !w.run(20*raft.Second, func() bool { return small.rules.Usage.Size >= size }) {
		return // its old snapshot takes the room that it would need to catch up
	}

	end := fmt.Appendf(nil, "%06d", int64(w.keys)*(size-left)/size)
	w.must("a delete", w.leader, func(*member) []byte {
		return store.EncodeDeleteRange(nil, &store.DeleteRange{Key: []byte{0}, End: end})
	})
	if small.rules.Spare(true) < left {
		count["no room for a copy of the values"]++
	}
	w.must("a compaction", w.leader, func(m *member) []byte {
		return store.EncodeCompact(nil, &store.Compact{Revision: m.store.Revision()})
	})
	w.run(10*raft.Second, nil)
	w.must("a put", w.leader, func(*member) []byte { return w.put(w.newKey(), 100) })
}
