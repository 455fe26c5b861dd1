package capacity

import "math/bits"

// DiskShares are the parts of a member's disk that its store cannot have, in bytes.
type DiskShares struct {
	// Log is the highest limit of the Raft log.
	Log int64
	// Segment is the size of the log's files.
	Segment int64
	// Engine is what the engine's working files take beyond the values: flushes, a rewritten file and tables.
	Engine int64
	// Reserve is the least size of the reserve file. Member.Reserve adds room for the next snapshot and for a small log.
	Reserve int64
}

const (
	diskLogMin     = 4 << 20 // two large requests
	diskSegmentMin = 1 << 20
	diskSegmentMax = 16 << 20
	diskEngineMin  = 6 << 20
	diskEngineMax  = 48 << 20 // four of the largest write buffers
	// diskLogBurst is what the entries that are under way to a member may take in small segments.
	diskLogBurst = 20 << 20
	// spareSegments hold no entry that counts: the cut part of the oldest segment, the rest of the
	// current one, the prepared one, and two that wait to be recycled.
	spareSegments = 5
)

// DivideDisk divides the space that is available to a member: the free space and the member's own files.
func DivideDisk(available int64) DiskShares {
	segment := min(max(available/128, diskSegmentMin), diskSegmentMax)
	s := DiskShares{
		Log:     max(available/16, diskLogMin),
		Segment: 1 << (bits.Len64(uint64(segment)) - 1), // changes seldom, so that segments can be recycled
		Engine:  min(max(available/20, diskEngineMin), diskEngineMax),
	}
	s.Reserve = diskLogMin + 2*s.Segment + s.Engine/2
	return s
}

// Fixed returns the most that the shares take together.
func (s DiskShares) Fixed() int64 { return s.logFiles() + s.Engine + s.Reserve }

// logFiles returns the most that the log takes. A follower's log may reach twice its limit, and a quarter of
// each segment may stay empty because the next write does not fit.
func (s DiskShares) logFiles() int64 { return 2*s.Log/3*4 + spareSegments*s.Segment }
