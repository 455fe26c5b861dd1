package replica

import (
	"veche/internal/consensus/format2"
	"veche/raft"
)

// converted reports whether e belongs to the part of the log that was converted from format
// 2. log is the digest of the entries before it.
//
// Snapshots of that format have no digest of the log, and each member has its snapshot at
// another index. So the digest is format2.LogDigest throughout that part, and covers only the
// entries after it. Configurations have no mark, but a leader's first entry is a no-op.
func converted(log uint64, e *raft.Entry) bool {
	switch {
	case e.Kind == raft.EntryNoop:
		return string(e.Data) == format2.Noop
	case log != format2.LogDigest:
		return false
	case e.Kind == raft.EntryConfig:
		return true
	}
	s, _, err := splitStamp(e.Data)
	return err == nil && s.boot == format2.Boot
}

// logDigest returns the digest of the log with e appended, whose digest was log.
func logDigest(log uint64, e *raft.Entry) uint64 {
	if converted(log, e) {
		return format2.LogDigest
	}
	return chain(log, e)
}

// endsConverted reports whether an entry that changed the log's digest from before to after is
// the first one behind the converted part. A snapshot is due then: release a1b0932 knows no
// marks, and has the right digest only if it starts behind them.
func endsConverted(before, after uint64) bool { return before == format2.LogDigest && after != before }
