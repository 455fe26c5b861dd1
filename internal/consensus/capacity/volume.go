package capacity

import "math/bits"

// A Volume is a measurement of a member's file system and its files there, in bytes. The zero value
// means that the size of the file system is not known.
type Volume struct {
	// Free includes the member's reserve, and the values of its history; see Member.Pages.
	Free int64
	// Temporary are snapshots that are incomplete or outdated.
	Temporary int64
	// Log, Snapshot and Values are the segments, the newest snapshot and the engine's files.
	Log, Snapshot, Values int64
	// Lean means that the member holds only the space that its store needs; see lean.go.
	Lean bool
}

// Available returns the space that the member could have.
func (v Volume) Available() int64 { return v.Free + v.Temporary + v.Log + v.Snapshot + v.Values }

// Shares divides the volume for a log whose own limit is logMax.
func (v Volume) Shares(logMax int64) DiskShares {
	s := DivideDisk(v.Available())
	if v.Lean {
		s = DivideLeanDisk(v.Available())
	}
	s.Log = min(s.Log, logMax)
	return s
}

// Capacity returns the size that the store may reach, or 0 if that is not known. Two copies of the store fit
// even at the size at which the member pauses. now is lower while garbage takes a part of that room.
func (v Volume) Capacity(u Usage, logMax int64) (lasting, now int64) {
	if v == (Volume{}) {
		return 0, 0
	}
	spare := v.spare(logMax)
	lasting = coarse((spare + v.Snapshot + v.Values) / (2*slackParts + 2) * slackParts)
	return lasting, min(lasting, coarse(u.Size+(spare-v.NextSnapshot(u)-lasting/slackParts)/2))
}

// spare returns what is left beside the fixed shares and the store's files.
func (v Volume) spare(logMax int64) int64 {
	return v.Available() - v.Shares(logMax).Fixed() - v.Snapshot - v.Values
}

// NextSnapshot returns the most that the next snapshot takes.
func (v Volume) NextSnapshot(u Usage) int64 { return max(u.Copy, v.Snapshot) }

// coarse rounds a limit down by less than 1 %, so that it does not change with each file of other programs.
// The result is at least 1, since 0 is no limit.
func coarse(bytes int64) int64 {
	bytes = max(bytes, 1)
	low := max(bits.Len64(uint64(bytes))-8, 0)
	return bytes >> low << low
}
