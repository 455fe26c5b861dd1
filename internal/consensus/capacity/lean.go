package capacity

import "veche/raft"

// A lean member is the voter of a steward. It shares its disk with an application, and stores little. But each
// election is a write, so its store must be able to grow even if other files have taken all free space.
//
// Its files and its reserve therefore hold a small volume of their own, which follows the size of the store. On a
// full disk that is all the available space, and the usual rules give it a limit above that size.
const (
	// A lean member holds leanBase and leanFactor times its store, and at least leanHeld.
	leanHeld, leanBase, leanFactor = 14 << 20, 8 << 20, 5
	// leanReserveMin is kept even beside the large files of an earlier release, or of a store that has shrunk.
	leanReserveMin = 4 << 20
	// LeanVolumeMin is the smallest volume for a lean member. With less space, its shares shrink in proportion.
	LeanVolumeMin = 64 << 20
	// leanSegment is the size of its log's files. It fills two with zeros at its first start, while a voter that
	// leaves may be waiting for it.
	leanSegment = 512 << 10
	// Its log's files usually take less than leanLogFiles, if the store is small.
	leanLogFiles = 6 << 20
	// Writes without a client lease leave one of leanParts of the disk limit to elections. That is enough history
	// for Limits.Hurries, so elections never use it up.
	leanParts = 8
	// candidateBytes is room for the lease and the key of a usual candidate.
	candidateBytes = 4 << 10
)

// DivideLeanDisk is DivideDisk for a lean member.
func DivideLeanDisk(available int64) DiskShares {
	s := DivideDisk(max(available, LeanVolumeMin))
	s.Segment = leanSegment
	if available < LeanVolumeMin {
		for _, share := range []*int64{&s.Log, &s.Segment, &s.Engine, &s.Reserve} {
			*share = *share * max(available, leanHeld) / LeanVolumeMin
		}
	}
	return s
}

// leanReserve returns what a lean member has to hold beside its files.
func (v Volume) leanReserve(u Usage) int64 {
	held := max(leanHeld, leanBase+leanFactor*u.Size)
	return max(held-v.Log-v.Snapshot-v.Values, leanReserveMin+v.NextSnapshot(u))
}

// leanLast returns the least that a lean member keeps for its log. Only a small store makes do with less than a
// server, since a larger one may have large entries under way. A snapshot that arrives counts as its store.
func (v Volume) leanLast(u Usage) int64 {
	if !v.Lean {
		return 0
	}
	return min(max(u.Size, v.Temporary), DivideDisk(0).Reserve/2)
}

// SpareToFetch is Spare for a snapshot and its values. The leader's entries follow those at once, and fill the log
// before the member can pause. So a lean member leaves its log leanLogFiles, or else half of the room that it had.
func (m *Member) SpareToFetch(needed bool) int64 {
	if v := m.volume; v.Lean && m.disk != 0 {
		return min(m.Spare(needed), v.Free-min(leanLogFiles, (v.Free+v.Temporary)/2)-m.written)
	}
	return m.Spare(needed)
}

// LongLog reports whether the log of a lean member takes more space than a store of that size explains.
func (v Volume) LongLog(size int64) bool { return v.Lean && v.Log > leanLogFiles+2*size }

// bloated reports whether a snapshot would make the files of a lean member much smaller.
func (v Volume) bloated(u Usage) bool {
	return v.Lean && v.Snapshot+v.Values > 2*u.Size+leanSegment || v.LongLog(u.Size)
}

// forElections returns the part of the disk limit that a write must leave free.
func (m *Member) forElections(g Growth) int64 {
	if !m.volume.Lean || g.Leased {
		return 0
	}
	return m.Limits.Disk.Bytes / leanParts
}

// Hinders reports whether a lean member with a full disk should give up its vote. It should if it has no room for
// a candidate, or if puts are refused for which another member has room.
func Hinders(self raft.NodeID, rooms map[raft.NodeID]raft.Room) bool {
	own, refused, larger := rooms[self], false, false
	for _, r := range rooms {
		refused = refused || r.Refused != 0
		larger = larger || !r.Silent && r.Disk > 2*own.Disk
	}
	return own.Disk != 0 && (own.Paused != 0 || own.Disk-own.Size < candidateBytes || refused && larger)
}
