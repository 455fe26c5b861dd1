package space

import (
	"testing"

	"veche/raft"
	"veche/wal"
)

// Goal: the small reserve of a steward's voter is enough for a server's load and faults. Method: in every
// other seed, some volumes are filled just before the load begins, when the reserve is smallest.
func TestSpace_HoldsOnLeanMembers(t *testing.T) {
	runSeeds(t, stormOnLeanMembers, "race for the last room", "pause", "crash", "full volume")
}

func stormOnLeanMembers(seed uint64, count map[string]int) { emptyWorld(seed, count).leanStorm(seed) }

// replayLeanStorm runs a seed twice. Its situation occurs in the second run, where all members keep their whole log
// in memory.
func replayLeanStorm(seed uint64) failure {
	return runSeed(seed, func() {
		stormOnLeanMembers(seed, map[string]int{})
		w := emptyWorld(seed, map[string]int{})
		clear(w.logMemory[:])
		w.leanStorm(seed)
	})
}

func (w *world) leanStorm(seed uint64) {
	for i := range pick(w, []int{1, 2, 3, 3, 3, 5}) {
		w.add(&machine{id: raft.NodeID(i + 1), files: wal.NewMemFS(), lean: true,
			volume: pick(w, []int64{64, 64, 200}) << 20, memory: pick(w, []int64{40, 400}) << 20})
	}
	for _, m := range w.machines {
		w.start(m)
	}
	w.run(raft.Second, nil)
	for _, m := range w.machines {
		if seed%2 == 0 && w.rand.IntN(3) > 0 {
			m.foreign = m.volume - m.used() - m.reserve
			w.after(5*raft.Second, func() { m.foreign = 0 })
		}
	}
	w.storm()
	w.empty()
	w.comeBack()
}

// Goal: a large snapshot leaves room for the entries and values after it. Method: a member with a full disk fetches
// one in the first three seeds, and saves one in the last.
func TestSpace_SnapshotLeavesRoomForTheLog(t *testing.T) {
	for _, seed := range []uint64{93022776, 93041520, 96012080, 93041852} {
		if text := replayLeanStorm(seed); text != "" {
			t.Errorf("seed %d: %s", seed, text)
		}
	}
}
