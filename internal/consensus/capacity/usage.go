package capacity

import "math"

// Usage is the size of a store, in bytes.
type Usage struct {
	// Resident is the part of Size that is always in memory.
	Size, Resident int64
	// History and ResidentHistory are the parts of both that a compaction would free.
	History, ResidentHistory int64
	// Copy is the most that a snapshot writes: the resident part, and the large values that may stay in memory.
	Copy int64
	// Quota is the replicated quota that is in force, or 0.
	Quota int64
	// Headroom is how many bytes of large values may be added before they go to disk.
	Headroom int64
	// Spills means that new large values go to disk.
	Spills bool
	// Compacted is the revision of the last compaction.
	Compacted int64
}

// Sized is the part of store.Store that UsageOf reads. The library links this package, and must not link the store.
type Sized[Revision ~int64] interface {
	Size() int64
	LargeSize() int64
	HistorySize() int64
	LargeHistorySize() int64
	Room() (room, quota int64)
	Spills() bool
	CompactRevision() Revision
}

// UsageOf returns the usage of a store that keeps up to budget bytes of large values in memory. The budget
// of a store without a disk for its values is 0.
func UsageOf[Revision ~int64](st Sized[Revision], budget int64) Usage {
	u := Usage{Size: st.Size(), History: st.HistorySize(), Spills: st.Spills(), Compacted: int64(st.CompactRevision())}
	_, u.Quota = st.Room()
	if u.Resident, u.ResidentHistory, u.Headroom = u.Size, u.History, math.MaxInt64; budget != 0 {
		u.Headroom = max(budget-st.LargeSize(), 0)
		u.Resident, u.ResidentHistory = u.Size-st.LargeSize(), u.History-st.LargeHistorySize()
	}
	u.Copy = min(u.Size, u.Resident+budget)
	return u
}
