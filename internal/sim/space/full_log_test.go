package space

import (
	"testing"

	"veche/raft"
	"veche/wal"
)

// Goal: a follower that the majority needs pauses before its log overfills its disk, and goes on when there is room.
// Method: other files fill its volume as another member fails. The leader takes puts until it counts that one as silent.
func TestSpace_NeededMemberKeepsRoomForItsLog(t *testing.T) {
	count := map[string]int{}
	for seed := range tenthIfShort(20) {
		if text := runSeed(seed, func() { fillBesideAFailure(emptyWorld(seed, count)) }); text != "" {
			t.Fatalf("seed %d: %s", seed, text)
		}
	}
	if count["needed member pauses"] == 0 && !testing.Short() {
		t.Error("no member has paused while it was needed")
	}
}

func fillBesideAFailure(w *world) {
	for i := range 3 {
		w.add(&machine{id: raft.NodeID(i + 1), files: wal.NewMemFS(), volume: 160 << 20, memory: 400 << 20})
	}
	for _, m := range w.machines {
		w.start(m)
	}
	w.run(raft.Second, nil)
	l := w.leader()
	full, failed := w.machines[l.id%3], w.machines[(l.id+1)%3]
	w.putUntil(100, func() bool { return l.rules.Usage.Size >= 3<<20 })
	full.foreign = full.volume - full.used() - full.reserve
	failed.member.kill()
	over := false
	for range 24 {
		w.client(&over, func(*member) []byte { return w.put(w.newKey(), 100) }, func(error) {})
	}
	if w.run(15*raft.Second, nil); l.group.Rooms()[failed.id].Silent && l.group.Rooms()[full.id].Paused != 0 {
		w.count["needed member pauses"]++
	}
	over, full.foreign = true, 0
	w.run(10*raft.Second, nil)
	w.deleteAll()
	w.start(failed)
	w.run(10*raft.Second, nil)
	w.comeBack()
}

// Goal: a member whose store has outgrown its disk comes back when the store has shrunk. Method: in this seed, its log
// fills while the majority needs it, and the leader still has the entries that it lacks.
func TestSpace_OvergrownMemberGetsASnapshot(t *testing.T) {
	const seed = 93040382
	if text := replayLeanStorm(seed); text != "" {
		t.Fatal(text)
	}
}
