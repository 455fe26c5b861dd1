package format2

import (
	"math"

	"veche/raft"
)

// The marks by which converted entries are known; internal/consensus/replica/converted.go says what
// for. They are stored, and must never change.
const (
	// Boot is in the stamp of every converted command. Boots wrap around, so it precedes
	// that of every process.
	Boot raft.Boot = math.MaxUint64 - 1
	// Noop is the data of every converted no-op.
	Noop = "format 2"
	// LogDigest is the digest of a log that has only converted entries.
	LogDigest uint64 = 0x0ad6395
)
