package pgroup

import (
	"os"
	"strconv"
	"strings"
	"syscall"
)

// OffspringBase is the highest bit of the mark that a steward gives to an application while that holds a term.
const OffspringBase = 1 << 61

// KillOffspring kills the processes that have inherited that mark from this one. It is for an application
// that is about to end itself, and may have lost its steward.
func KillOffspring() {
	own := MarkOf(os.Getpid())
	if own/OffspringBase != 1 {
		return
	}
	entries, _ := os.ReadDir("/proc") // it had the mark
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil && pid != os.Getpid() && MarkOf(pid) == own {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
	}
}

// MarkOf returns the soft limit of file locks of a process, or 0 if it has none.
func MarkOf(pid int) uint64 {
	text, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/limits") // it may have ended
	_, row, _ := strings.Cut(string(text), "Max file locks")
	soft, _, _ := strings.Cut(strings.TrimSpace(row), " ")
	mark, _ := strconv.ParseUint(soft, 10, 64) // 0 for "unlimited"
	return mark
}
