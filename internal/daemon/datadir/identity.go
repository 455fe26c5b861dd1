package datadir

import (
	"crypto/rand"
	"encoding/binary"
	"time"

	"veche/internal/rules/founding/successor"
	"veche/raft"
	"veche/wal"
)

// UnknownToken is the token of a directory that was recovered from one of format 2, which
// stores none, or was restored without one. It matches every --cluster-token.
const UnknownToken = "(recovered from format 2)"

// IsFormat2 reports whether id was read from a directory of release 0ad6395.
func IsFormat2(id wal.Identity) bool { return id.Cluster != raft.ClusterID{} }

// Random64 draws from the kernel: two data directories must never get the same
// incarnation.
func Random64() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:])
}

// BootNow is the least number for the boot of a process that starts now. Since it
// grows with the time, a data directory that was put back from a copy repeats none.
func BootNow() raft.Boot { return raft.Boot(max(0, time.Now().UnixMilli())) }

// DateOf returns a time as the date from which a new cluster takes its terms and revisions.
func DateOf(t time.Time) successor.Date { return successor.Date(max(0, t.UnixMicro())) }
