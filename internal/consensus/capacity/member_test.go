package capacity

import (
	"testing"

	"veche/raft"
)

// grows is a Store in which every command adds a large value of that size.
type grows int64

func (g grows) GrowthAtMost([]byte) (size, small int64) { return int64(g), 0 }
func (g grows) GrowthBy([]byte) (size, large int64)     { return int64(g), int64(g) }

// Garbage pauses a member only if the others are a majority with room.
func TestTakes_GarbagePausesNoNeededMember(t *testing.T) {
	for third, want := range map[int64]bool{50 << 20: true, 300 << 20: false} {
		m := Member{LogMax: 1 << 30, Usage: Usage{Size: 66 << 20, Copy: 64 << 20, Spills: true}}
		m.Measure(Volume{Free: 160 << 20, Snapshot: 64 << 20, Values: 176 << 20}, 0)
		l := clusterOf(disk(126<<20), disk(300<<20), disk(third)).Limits(0) // from before the garbage was measured
		if m.Takes(&l, grows(1<<20), nil) != want {
			t.Errorf("beside a disk for %d MiB, with %d to spare", third>>20, m.Spare(false))
		}
	}
}

// A snapshot that is removed while it is open must not pause a member. Less space stops growth at once all the same.
func TestMeasure_LastingLimitIgnoresADip(t *testing.T) {
	m := Member{LogMax: 1 << 30}
	roomy, short := Volume{Free: 400 << 20}, Volume{Free: 200 << 20}
	high, _ := roomy.Capacity(Usage{}, m.LogMax)
	low, _ := short.Capacity(Usage{}, m.LogMax)
	for second, c := range []struct {
		Volume
		lasting, now int64
	}{{roomy, high, high}, {short, high, low}, {roomy, high, high}, {short, high, low}, {short, low, low}, {roomy, high, high}} {
		now := raft.Time(second) * raft.Time(raft.Second)
		if m.Measure(c.Volume, now); m.Room(now).Disk != c.lasting || m.Room(now).DiskNow != c.now || m.Tight() {
			t.Errorf("after %d s: %+v", second, m.Room(now))
		}
	}
}

// Goal: a member whose store is in memory pauses before its log or its first values on disk overflow the volume.
// Method: other files have just filled the volume, so the lasting limit has not fallen yet.
func TestTakes_FullDiskPausesAStoreInMemory(t *testing.T) {
	for _, c := range []struct {
		name              string
		free, value, peer int64
		want              bool
	}{
		{"the reserve is whole", 10 << 20, 1 << 20, 300 << 20, true},
		{"the value would go to disk", 10 << 20, 20 << 20, 300 << 20, false},
		{"half of the reserve is used", 4 << 20, 1 << 20, 300 << 20, false},
		{"the majority needs the member", 4 << 20, 1 << 20, 1, true},
	} {
		m := Member{LogMax: 1 << 30, Usage: Usage{Size: 1 << 20, Copy: 1 << 20, Headroom: 4 << 20}}
		m.Measure(Volume{Free: 400 << 20}, 0)
		m.Measure(Volume{Free: c.free, Log: 2 << 20}, 1)
		l := clusterOf(disk(126<<20), disk(300<<20), disk(c.peer)).Limits(0)
		if m.Takes(&l, grows(c.value), nil) != c.want {
			t.Errorf("%s: it takes the put: %v", c.name, !c.want)
		}
	}
}

// Goal: only a follower pauses for the room of its log while it is needed. A leader refuses puts itself, and a member
// that has just started only applies what its log has.
func TestTakes_NeededFollowerKeepsRoomForItsLog(t *testing.T) {
	for leader, want := range map[raft.NodeID]bool{0: true, 1: true, 2: false} {
		m := Member{LogMax: 1 << 30, Usage: Usage{Size: 1 << 20, Copy: 1 << 20, Headroom: 4 << 20}}
		m.Measure(Volume{Free: 4 << 20, Log: 20 << 20}, 0)
		c := clusterOf(m.Room(0), disk(300<<20), disk(1))
		c.Leader = leader
		if m.Learn(c); m.Takes(&m.Limits, grows(1<<20), nil) != want {
			t.Errorf("with the leader %d, member 1 takes the put: %v", leader, !want)
		}
	}
}

// Goal: a member pauses an eighth beyond its own limit, although its disk still has room. Method: the others are larger.
func TestTakes_PausesBeyondItsLimit(t *testing.T) {
	m := Member{LogMax: 1 << 30}
	m.Measure(Volume{Free: 160 << 20}, 0)
	l := clusterOf(m.Room(0), disk(300<<20), disk(300<<20)).Limits(0)
	for size, want := range map[int64]bool{50 << 20: true, 55 << 20: false} {
		if m.Usage = (Usage{Size: size, Headroom: 64 << 20}); m.Takes(&l, grows(1<<20), nil) != want {
			t.Errorf("with %d MiB and a limit of %d, it takes a put: %v", size>>20, m.Room(0).Disk>>20, !want)
		}
	}
}

// Goal: on a small volume, the log's files and the reserve together can take the entries that are under way.
// A large volume, whose segments are large, holds no more back for that.
func TestReserve_MakesUpForASmallLog(t *testing.T) {
	for volume, want := range map[Volume]int64{{Free: 158 << 20, Log: 2 << 20}: 18 << 20, {Free: 130 << 20, Log: 30 << 20}: 0, {Free: 100 << 30, Log: 32 << 20}: 0} {
		m := Member{LogMax: 1 << 30}
		if m.Measure(volume, 0); m.Reserve() != volume.Shares(m.LogMax).Reserve+want {
			t.Errorf("%+v has a reserve of %d bytes", volume, m.Reserve())
		}
	}
}

// Goal: an election holds up a write only if the next leader may have another quota.
func TestAdmit_WaitsForALeaderOnlyIfSettingsDiffer(t *testing.T) {
	same, other := raft.Room{Quota: 1000}, raft.Room{Quota: 10}
	older := clusterOf(same, same, same)
	delete(older.Rooms, 3)
	for name, c := range map[string]struct {
		*Cluster
		led   bool
		bytes int64
		want  Action
	}{
		"all agree":                {clusterOf(same, same, same), true, 100, Accept},
		"the write does not fit":   {clusterOf(same, same, same), true, 2000, Wait},
		"one differs":              {clusterOf(same, same, other), true, 100, Wait},
		"one has not reported":     {older, true, 100, Wait},
		"it has just been started": {clusterOf(same, same, same), false, 100, Wait},
	} {
		var m Member
		if c.led {
			m.Learn(c.Cluster)
		}
		c.Leader = 0
		m.Learn(c.Cluster)
		for _, leader := range []raft.NodeID{0, 3} {
			if got := m.Admit(Growth{Bytes: c.bytes}, leader, false, 0); got != c.want {
				t.Errorf("%s: under leader %d the action is %d, want %d", name, leader, got, c.want)
			}
		}
	}
}

// Goal: a store that shrinks without a compaction asks once for the snapshot that frees its disk.
func TestTidies_AfterDeletesWithoutACompaction(t *testing.T) {
	m := Member{LogMax: 1 << 30}
	for _, c := range []struct {
		mib  int64
		want bool
	}{{50, false}, {49, false}, {40, true}, {40, false}, {1, true}} {
		m.Note(Usage{Size: c.mib << 20, Copy: c.mib << 20})
		if m.Measure(Volume{Free: 80 << 20, Snapshot: 50 << 20}, 0); !m.Tight() || m.Tidies() != c.want {
			t.Errorf("at %d MiB: tight %v, and a snapshot is not %v", c.mib, m.Tight(), c.want)
		}
	}
}

// Goal: the values of the history take only space on which nothing else has a claim. Method: a table in MiB.
func TestMember_PagesTakeOnlyUnclaimedSpace(t *testing.T) {
	for name, c := range map[string]struct {
		volume      Volume
		copy        int64
		least, most int64
	}{
		"a large disk":            {Volume{Free: 10_000 << 20}, 100, 3000, 5000},
		"the next snapshot fills": {Volume{Free: 200 << 20, Snapshot: 120 << 20}, 120, 0, 0},
		"a snapshot arrives":      {Volume{Free: 50 << 20, Temporary: 350 << 20}, 1, 0, 0},
		"a full disk":             {Volume{Free: 20 << 20, Log: 8 << 20}, 1, 0, 0},
		"a steward's voter":       {Volume{Free: 10_000 << 20, Lean: true}, 1, 0, 0},
	} {
		m := Member{LogMax: 256 << 20, Usage: Usage{Size: c.copy << 20, Copy: c.copy << 20}}
		if m.Measure(c.volume, 0); m.Pages() < c.least<<20 || m.Pages() > c.most<<20 {
			t.Errorf("%s: %d bytes", name, m.Pages())
		}
	}
}
