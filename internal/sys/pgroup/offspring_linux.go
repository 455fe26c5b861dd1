package pgroup

import (
	"os"
	"strconv"
	"strings"
	"syscall"
)

// OffspringBase is the highest bit of the mark that a steward gives to an application while that holds a term.
const OffspringBase = 1 << 61

// A Lineage is the mark of an application, and those that have replaced it in its offspring.
//
// A process that holds a term of its own gets a mark of its own. The one that it had is then its outer mark, which
// is kept in a second limit and is inherited too.
type Lineage map[uint64]bool

// Has reports whether a process belongs to the lineage, and adds its mark if so. markOf is MarkOf, or a faster twin.
// A process without a mark has left, whatever its outer mark is.
func (l Lineage) Has(pid int, markOf func(pid int) uint64) bool {
	mark := markOf(pid)
	if l[mark] || mark < OffspringBase || mark >= 1<<63 {
		return l[mark]
	}
	if l[limitOf(pid, "Max realtime timeout")] {
		l[mark] = true
	}
	return l[mark] || l[markOf(pid)] // it may have got its outer mark back meanwhile
}

// KillOffspring kills the processes that have inherited that mark from this one. It is for an application
// that is about to end itself, and may have lost its steward.
func KillOffspring() {
	own := MarkOf(os.Getpid())
	if own/OffspringBase != 1 {
		return
	}
	for lineage, known := (Lineage{own: true}), 0; known < len(lineage); {
		known = len(lineage)
		entries, _ := os.ReadDir("/proc") // it had the mark
		for _, entry := range entries {
			if pid, err := strconv.Atoi(entry.Name()); err == nil && pid != os.Getpid() && lineage.Has(pid, MarkOf) {
				_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
			}
		}
	}
}

// MarkOf returns the soft limit of file locks of a process, or 0 if it has none.
func MarkOf(pid int) uint64 { return limitOf(pid, "Max file locks") }

func limitOf(pid int, name string) uint64 {
	text, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/limits") // it may have ended
	_, row, _ := strings.Cut(string(text), name)
	soft, _, _ := strings.Cut(strings.TrimSpace(row), " ")
	limit, _ := strconv.ParseUint(soft, 10, 64) // 0 for "unlimited"
	return limit
}
