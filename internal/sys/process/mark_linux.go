package process

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"veche/internal/sys/pgroup"
)

const (
	// markLimit holds the mark. Linux has not enforced it since 2.4.25.
	markLimit = unix.RLIMIT_LOCKS
	// idsMax is how many consecutive process ids are tried. For more, /proc is listed.
	idsMax = 4096
	// chasesMax is how often a walk turns to the processes that were started meanwhile.
	chasesMax = 1000
	// exitPoll is the pause between looks at processes that have been killed.
	exitPoll = 200 * time.Microsecond
)

// set gives the mark to a process, and so to the children that it starts afterwards.
func (m Mark) set(pid int) error {
	var limit unix.Rlimit
	err := unix.Prlimit(pid, markLimit, nil, &limit)
	limit.Cur = uint64(m)
	switch {
	case err != nil:
	case limit.Cur > limit.Max:
		return fmt.Errorf("the hard limit of file locks (ulimit -x) is %d, and a mark needs it unlimited", limit.Max)
	default:
		err = unix.Prlimit(pid, markLimit, &limit, nil)
	}
	if err == nil && markOf(pid) == unix.RLIM_INFINITY {
		return errors.New("a mark needs a kernel with 64 bits")
	}
	return os.NewSyscallError("prlimit", err)
}

// markOf returns the mark of a process, or another number if it has none or cannot be killed from here.
func markOf(pid int) Mark {
	var limit unix.Rlimit
	if err := unix.Prlimit(pid, markLimit, nil, &limit); err != unix.EPERM || unix.Kill(pid, 0) != nil {
		return Mark(limit.Cur)
	}
	// The process runs a setuid program, or has changed its user, and signals still reach it.
	return Mark(pgroup.MarkOf(pid))
}

// killMarked kills the processes with a mark from first to last, and their descendants. It waits
// until none of them can run again, and reports whether that was before a reading of Now; 0 is no limit.
func killMarked(first, last Mark, limit time.Duration) bool {
	return killAll(func(pid int) bool { mark := markOf(pid); return first <= mark && mark <= last }, limit)
}

// killAll is killMarked for the processes that a function chooses.
func killAll(chosen func(pid int) bool, limit time.Duration) bool {
	childrenOf := childLister()
	var watchdogs []int // of stewards among the processes; each ends when it has killed what its steward has marked
	for {
		running := false
		var kill func(pid int)
		kill = func(pid int) {
			if markOf(pid) == watchdogMark {
				watchdogs = append(watchdogs, pid)
				return
			}
			// Stopped, it starts no more children, and those without the mark stay in its list.
			if unix.Kill(pid, unix.SIGSTOP) != nil {
				return
			}
			running = running || !exited(pid)
			for _, child := range childrenOf(pid) {
				kill(child)
			}
			_ = unix.Kill(pid, unix.SIGKILL) // it may have ended
		}
		whole := walk(0, func(pid int) {
			if chosen(pid) {
				kill(pid)
			}
		})
		if watchdogs = slices.DeleteFunc(watchdogs, exited); whole && !running && len(watchdogs) == 0 {
			return true
		}
		if limit != 0 && Now() >= limit {
			return false
		}
		pause(exitPoll)
	}
}

// walk visits the processes whose ids were given out since first, or all if first is 0. It may
// also visit threads and unused ids.
//
// A process can escape any listing by starting a child and exiting. So walk goes on with the ids that
// were given out meanwhile, and reports whether it has caught up with them.
func walk(first int, visit func(pid int)) bool {
	for range chasesMax {
		last := lastID()
		switch {
		case first != 0 && first == last+1:
			return true
		case first == 0 || last < first || last-first > idsMax:
			visitListed(func() []int { return numbered("/proc") }, visit)
		default:
			for pid := first; pid <= last; pid++ {
				visit(pid)
			}
		}
		first = last + 1
	}
	return false
}

// visitListed visits the processes of two listings. A child has its id before it is listed. Its parent
// may be in the first listing, and finish the fork and exit before its visit. The second has the child.
func visitListed(list func() []int, visit func(pid int)) {
	visited := map[int]bool{}
	for range 2 {
		for _, pid := range list() {
			if !visited[pid] {
				visited[pid] = true
				visit(pid)
			}
		}
	}
}

// lastID returns the latest process id that was given out in this PID namespace, or 0 if that is hidden.
func lastID() int {
	for _, file := range []string{"/proc/sys/kernel/ns_last_pid", "/proc/loadavg"} {
		text, _ := os.ReadFile(file) // the first needs CONFIG_CHECKPOINT_RESTORE
		if all := numbers(strings.Fields(string(text))); len(all) > 0 {
			return all[len(all)-1]
		}
	}
	return 0
}

// exited reports whether a process is gone, or all its threads are exiting.
func exited(pid int) bool {
	return !slices.ContainsFunc(numbered(fmt.Sprintf("/proc/%d/task", pid)), func(tid int) bool {
		s, err := readStat(pid, tid)
		return err == nil && !s.exiting
	})
}

// pause sleeps. Go's timers would round up to a millisecond.
func pause(d time.Duration) { readable(nil, d) }
