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

// Goal: a store that arrives leaves room for the leader's entries, which follow it at once. Method: a voter returns to
// a full disk and a store of about the size of its reserve. In the fixed seeds, the leader's log is long.
func TestSpace_TransferLeavesRoomForTheLog(t *testing.T) {
	for _, seed := range []uint64{374, 97010305} {
		if text := runSeed(seed, func() { returnToAFullDisk(seed, map[string]int{}) }); text != "" {
			t.Errorf("seed %d: %s", seed, text)
		}
	}
	runSeeds(t, returnToAFullDisk, "installed", "left out")
}

// returnToAFullDisk fills a second disk too, so that the member is needed. In every other seed, the leader has more
// memory, and so keeps the values inside its snapshots.
func returnToAFullDisk(seed uint64, count map[string]int) {
	w := emptyWorld(seed, count)
	for i, memory := range [][]int64{{40, 40, 40}, {20, 400, 400}}[seed%2] {
		id := raft.NodeID(i + 1)
		w.add(&machine{id: id, files: wal.NewMemFS(), lean: true, volume: 200 << 20, memory: memory << 20})
	}
	for _, m := range w.machines {
		w.start(m)
	}
	w.run(raft.Second, nil)
	late := w.machines[0]
	late.foreign = late.volume - late.used() - late.reserve
	late.member.kill()
	l, size := w.leader(), 6<<20+w.rand.Int64N(12<<20)
	w.putUntil(pick(w, []int{50, 100}), func() bool { return l.rules.Usage.Size >= size })
	other := w.machines[5-l.id-1]
	other.foreign = other.volume - other.used() - 4<<20
	w.run(5*raft.Second, nil)
	w.start(late)
	if w.run(5*raft.Second, nil); late.member.rules.Usage.Size > 0 {
		count["installed"]++
	} else {
		count["left out"]++
	}
	late.foreign, other.foreign = 0, 0
	w.run(10*raft.Second, nil)
	w.comeBack()
}
