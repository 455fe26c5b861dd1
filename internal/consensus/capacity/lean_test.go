package capacity

import "testing"

// Goal: the reserve and the log follow the store, and a disk that is filled then still lets the store grow.
func TestLean_FollowsTheStore(t *testing.T) {
	for _, size := range []int64{0, 1 << 20, 3 << 20, 10 << 20, 25 << 20} {
		m := Member{LogMax: 2 << 30, RequestMax: 1536 << 10, Usage: Usage{Size: size, Copy: size}}
		v := Volume{Free: 100 << 30, Log: 1 << 20, Snapshot: size, Lean: true}
		m.Measure(v, 0)
		if v.Free = m.Reserve(); v.Available() > 14<<20+5*size || m.LogLimit() != max(3<<20, size) {
			t.Errorf("a store of %d bytes holds %d, and its log may have %d", size, v.Available(), m.LogLimit())
		}
		if _, now := v.Capacity(m.Usage, m.LogMax); now < size+size/leanParts+1<<20 {
			t.Errorf("a store of %d bytes may reach only %d on a full disk", size, now)
		}
	}
}

// Goal: a member whose store has outgrown its reserve pauses as early as a server, and a small one goes on.
func TestLean_KeepsRoomForLargeEntries(t *testing.T) {
	for size, pauses := range map[int64]bool{1 << 20: false, 8 << 20: true} {
		m := Member{LogMax: 2 << 30, Usage: Usage{Size: size}}
		if m.Measure(Volume{Free: 4 << 20, Log: 6 << 20, Lean: true}, 0); m.Spare(true) <= 0 != pauses {
			t.Errorf("a store of %d bytes has %d to spare", size, m.Spare(true))
		}
		m = Member{LogMax: 2 << 30}
		m.Measure(Volume{Free: 4 << 20, Log: 1 << 20, Temporary: size, Lean: true}, 0)
		if m.Spare(true) <= 0 != pauses {
			t.Errorf("a member that has fetched %d bytes has %d to spare", size, m.Spare(true))
		}
	}
}

// Goal: a fetch leaves a lean member's log its usual files, or half of a small room. A server's is as Spare says.
func TestLean_FetchLeavesRoomForTheLog(t *testing.T) {
	for free, want := range map[int64]int64{13 << 20: 7 << 20, 8 << 20: 4 << 20} {
		m := Member{LogMax: 2 << 30}
		m.Measure(Volume{Free: free, Log: 1 << 20, Lean: true}, 0)
		if needed, other := m.SpareToFetch(true), m.SpareToFetch(false); needed != want || other > want {
			t.Errorf("with %d bytes free, it fetches %d, or %d if others suffice", free, needed, other)
		}
		m.Measure(Volume{Free: free - 3<<20, Temporary: 3 << 20, Log: 1 << 20, Lean: true}, 0)
		if rest := m.SpareToFetch(true); rest != want-3<<20 {
			t.Errorf("with %d bytes free, it fetches %d after the first 3 MiB", free, rest)
		}
		if m.Measure(Volume{Free: free, Log: 1 << 20}, 0); m.SpareToFetch(true) != m.Spare(true) {
			t.Errorf("with %d bytes free, a server fetches %d", free, m.SpareToFetch(true))
		}
	}
}

// Goal: a member that has filled a small volume while the majority needed it can fetch a smaller store.
func TestLean_FetchesBesideALargeSnapshot(t *testing.T) {
	m := Member{LogMax: 2 << 30, Usage: Usage{Size: 52 << 20, Copy: 52 << 20}}
	m.Measure(Volume{Free: 4 << 20, Log: 8 << 20, Snapshot: 52 << 20, Lean: true}, 0)
	if spare := m.SpareToFetch(false); spare < 1<<20 {
		t.Errorf("it has %d bytes to spare", spare)
	}
}

// Goal: large files go after a compaction, even if the log is too short to make a snapshot due.
func TestLean_TidiesLargeFiles(t *testing.T) {
	for v, want := range map[Volume]bool{
		{Lean: true, Snapshot: 9 << 20}: true, {Lean: true, Log: 16 << 20}: true,
		{Lean: true, Log: 3 << 20}: false, {Snapshot: 9 << 20, Log: 16 << 20}: false,
	} {
		m := Member{LogMax: 2 << 30, Usage: Usage{Size: 1000, Compacted: 7}}
		v.Free = 100 << 30
		if m.Measure(v, 0); m.Tidies() != want || m.Tidies() {
			t.Errorf("%+v: want %v, and at most once", v, want)
		}
	}
}
