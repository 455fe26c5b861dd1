package space

import (
	"testing"

	"veche/raft"
	"veche/wal"
)

// Goal: a member stops fetching values before they overfill its disk, and continues when there is room. Method: other
// files take all but its reserve once it has more values than its store explains.
func TestSpace_DiskFillsDuringATransfer(t *testing.T) {
	runSeeds(t, func(seed uint64, count map[string]int) {
		w := emptyWorld(seed, count)
		for id := range raft.NodeID(3) {
			w.add(&machine{id: id + 1, files: wal.NewMemFS(), lean: true, volume: 1000 << 20, memory: 40 << 20})
		}
		for _, m := range w.machines {
			w.start(m)
		}
		w.run(raft.Second, nil)
		late := w.machines[0]
		late.member.kill()
		l := w.leader()
		w.putUntil(100, func() bool { return l.rules.Usage.Size >= 100<<20 })
		w.start(late)
		fetches := func() bool { return late.engine.bytes*scale > late.member.rules.Usage.Size }
		if !w.run(10*raft.Second, fetches) {
			w.failf("no transfer of values is under way")
		}
		late.foreign = late.volume - late.used() - late.reserve
		if w.run(5*raft.Second, nil); !late.member.group.NoRoom() {
			w.failf("the member does not lack room")
		}
		late.foreign = 0
		w.run(5*raft.Second, nil)
		w.comeBack()
	})
}
