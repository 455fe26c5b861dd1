package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// pidfdThread is PIDFD_THREAD of Linux 6.9.
	pidfdThread = unix.O_EXCL
	// sentinels is how many threads are watched. The one that frees the memory ends last, and so
	// does the first thread of a process.
	sentinels = 3

	// Without sentinels the process is polled: often while that matters, otherwise rarely.
	pollOften, pollRarely = 4 * time.Millisecond, 100 * time.Millisecond
	// settleTime is the pause between a sign of death and the look at all threads. Reading a thread's
	// stat briefly holds its memory, and the last holder has to free it.
	settleTime = 500 * time.Microsecond
	// looksMax is how often the threads are looked at after a sentinel has ended.
	looksMax = 40
	// largeBytes take about 25 ms to free, which is half of what the shortest lease leaves to a watchdog.
	largeBytes = 64 << 20
)

var errFirstProcess = errors.New("it is process 1, which ignores a SIGKILL from within its PID namespace")

// Ancestor is a process above this one.
type Ancestor struct{ pid, pidfd int }

// OpenAncestor begins to watch a process, until this one exits. It must be an ancestor: an id from another PID namespace
// would name some other process, whose death proves nothing.
func OpenAncestor(pid int) (*Ancestor, error) {
	if !procIsOurs() {
		return nil, errors.New("/proc belongs to another PID namespace")
	}
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return nil, os.NewSyscallError("pidfd_open", err)
	}
	for above := os.Getppid(); above != pid; { // after the open, since an ancestor's id is not reused
		s, err := readStat(above, above)
		if err != nil {
			unix.Close(fd)
			return nil, fmt.Errorf("process %d is no ancestor of the steward", pid)
		}
		above = s.parent
	}
	return &Ancestor{pid, fd}, nil
}

// AwaitDeath waits until no thread of the process can run again and reports true, or false once ctx
// has ended. It may be called once. urgent reports whether to spend CPU time on noticing early.
//
// A pidfd becomes readable only after the memory is freed, which takes about 400 ms for each GiB.
// The end of single threads, or polling, prompts an earlier look.
func (a *Ancestor) AwaitDeath(ctx context.Context, urgent func() bool) bool {
	var threads []int
	closeAll := func(fds ...int) {
		for _, fd := range fds {
			unix.Close(fd)
		}
	}
	defer func() { closeAll(threads...) }()
	var picked time.Time
	for ctx.Err() == nil {
		if len(threads) < sentinels && time.Since(picked) >= pollRarely {
			closeAll(threads...)
			threads, picked = a.openThreads(), time.Now()
		}
		polling, wait := len(threads) < sentinels, 10*pollRarely
		if polling {
			if wait = pollRarely; urgent() {
				wait = pollOften
			}
		}
		switch {
		case readable(append(threads, a.pidfd), wait):
			if a.DiesSoon() {
				return true
			}
			closeAll(threads...) // only a thread has ended
			threads = nil
		case polling && urgent() && a.dead():
			return true
		}
	}
	return false
}

// Killable returns why Kill cannot work, or nil.
func (a *Ancestor) Killable() error {
	if a.pid == 1 {
		return errFirstProcess
	}
	return a.signal(0)
}

// Kill sends SIGKILL to the process, unless that cannot work. Only AwaitDeath tells that it has worked.
func (a *Ancestor) Kill() error {
	if err := a.Killable(); err != nil {
		return err
	}
	return a.signal(unix.SIGKILL)
}

// Continue lets the process run if it is stopped. That works for process 1 too.
func (a *Ancestor) Continue() error { return a.signal(unix.SIGCONT) }

func (a *Ancestor) signal(sig unix.Signal) error {
	return os.NewSyscallError("pidfd_send_signal", unix.PidfdSendSignal(a.pidfd, sig, nil, 0))
}

// large reports whether a process has so much memory that its death closes its files noticeably late.
func large(pid int) bool {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid)) // it may have ended
	pages := numbers(strings.Fields(string(text)))
	return len(pages) > 2 && pages[1]-pages[2] > largeBytes/os.Getpagesize() // resident, and not shared
}

// openThreads returns pidfds of the oldest threads after the first.
func (a *Ancestor) openThreads() (fds []int) {
	for _, tid := range a.threads() {
		if tid == a.pid || len(fds) == sentinels {
			continue
		}
		fd, err := unix.PidfdOpen(tid, pidfdThread)
		if err == unix.EINVAL {
			break // an older kernel
		}
		if err == nil {
			fds = append(fds, fd)
		}
	}
	return fds
}

func (a *Ancestor) threads() []int { return numbered(fmt.Sprintf("/proc/%d/task", a.pid)) }

// DiesSoon reports whether the process dies within a moment.
func (a *Ancestor) DiesSoon() bool {
	for range looksMax {
		if readable([]int{a.pidfd}, settleTime) || a.dead() {
			return true
		}
	}
	return false
}

// dead reports whether all threads are exiting. A thread may start another and end while they are
// read, so the listing must be the same afterwards.
func (a *Ancestor) dead() bool {
	exiting := func(tid int) bool {
		s, err := readStat(a.pid, tid)
		return err == nil && s.exiting
	}
	if !exiting(a.pid) {
		return false
	}
	threads := a.threads()
	return len(threads) > 0 && !slices.ContainsFunc(threads, func(tid int) bool { return !exiting(tid) }) &&
		slices.Equal(threads, a.threads())
}

// readable waits until one of some files is readable, and reports whether one is.
func readable(fds []int, wait time.Duration) bool {
	polled := make([]unix.PollFd, len(fds))
	for i, fd := range fds {
		polled[i] = unix.PollFd{Fd: int32(fd), Events: unix.POLLIN}
	}
	limit := unix.NsecToTimespec(int64(wait))
	n, _ := unix.Ppoll(polled, &limit, nil) // after a signal, callers look again
	return n > 0
}
