package process

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// A member is a process of a group.
type member struct {
	pid int
	stat
}

// members returns the descendants of this process that are in the child's group.
func (c *Child) members() (all []member) {
	childrenOf := childLister()
	for below := childrenOf(os.Getpid()); len(below) > 0; below = append(below[1:], childrenOf(below[0])...) {
		if s, err := readStat(below[0], below[0]); err == nil && s.group == c.pid {
			all = append(all, member{below[0], s})
		}
	}
	return all
}

// Heeding returns a function that reports whether any process still runs that is now in the child's
// group and does not ignore a signal. Call it before that is sent, since a handler may ignore further ones.
func (c *Child) Heeding(sig syscall.Signal) (running func() bool) {
	var heeding []int
	for _, m := range c.members() {
		if !m.ignored.has(sig) {
			heeding = append(heeding, m.pid)
		}
	}
	return func() bool {
		heeding = slices.DeleteFunc(heeding, exited)
		return len(heeding) > 0
	}
}

// HasCompany reports whether the child's group has a further process.
func (c *Child) HasCompany() bool {
	return slices.ContainsFunc(c.members(), func(m member) bool { return m.pid != c.pid && !m.exiting })
}

// Handles reports whether the child is known to act on a signal that the rest of its group does not get.
func (c *Child) Handles(sig syscall.Signal) bool { return handles(c.members(), c.pid, sig, isShell) }

// handles reports whether the leader of a group has a handler for a signal, and nothing holds the signal back.
//
// A shell holds its trap back until the program in its foreground has ended. A wrapper such as unshare waits for its
// child, and takes no notice of the signal. Either may be behind programs that only relay the signal, as sudo and npm
// do. A process that has forked a worker, or has several children, is no such relay. So the search ends there, and a
// script that one of Celery's tasks runs does not count.
func handles(group []member, leader int, sig syscall.Signal, isShell func(pid int) bool) bool {
	childrenOf := func(pid int) []member {
		return slices.DeleteFunc(slices.Clone(group), func(m member) bool { return m.parent != pid || m.exiting })
	}
	traps := func(m member) bool { return m.caught.has(sig) && isShell(m.pid) }
	at := slices.IndexFunc(group, func(m member) bool { return m.pid == leader })
	if at < 0 || !group[at].caught.has(sig) || traps(group[at]) {
		return false
	}
	for below := childrenOf(leader); !slices.ContainsFunc(below, traps); {
		if len(below) != 1 || below[0].forked {
			return true
		}
		only := below[0]
		deaf := (only.ignored | only.blocked&^only.caught).has(sig)
		if below = childrenOf(only.pid); deaf && len(below) > 0 {
			break
		}
	}
	return false
}

// shellName matches the files of shells, also with a suffix as in ksh93, bash-static and "bash (deleted)".
var shellName = regexp.MustCompile(`^-?((a|ba|da|k|lk|mk|ok|pdk|po|t?c|ya|z|fi)?sh|busybox|toybox)($|[-. \d])`)

// isShell reports whether a process runs a shell. Its file is hidden if it is another user's, even from the root of
// a container. Its first argument is not.
func isShell(pid int) bool {
	file, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may have ended
	name, _, _ := strings.Cut(string(line), "\x00")
	return shellName.MatchString(filepath.Base(file)) || shellName.MatchString(filepath.Base(name))
}

// Finishing reports whether a process of the child's group is still at work: it is not asleep, or its input has ended.
// The reader of a process substitution is such a process, and an idle helper like tail -f is not.
func (c *Child) Finishing() bool {
	for range 2 { // one look misses the work that moves on to the next program of a pipeline meanwhile
		if slices.ContainsFunc(c.members(), func(m member) bool { return inputEnded(m.pid) || awake(m.pid) }) {
			return true
		}
	}
	return false
}

// awake reports whether a thread of a process runs, or waits for a processor or a disk.
func awake(pid int) bool {
	return slices.ContainsFunc(numbered(fmt.Sprintf("/proc/%d/task", pid)), func(tid int) bool {
		s, err := readStat(pid, tid)
		return err == nil && s.awake
	})
}

// inputEnded reports whether the standard input of a process is a pipe without a writer, and is not that of this one.
func inputEnded(pid int) bool {
	path := fmt.Sprintf("/proc/%d/fd/0", pid)
	input, _ := os.Readlink(path)            // it may have ended, or be another user's
	own, _ := os.Readlink("/proc/self/fd/0") // cron gives its jobs such a pipe
	if !strings.HasPrefix(input, "pipe:") || input == own {
		return false
	}
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	polled := []unix.PollFd{{Fd: int32(fd)}}
	_, err = unix.Poll(polled, 0)
	return err == unix.EINTR || polled[0].Revents&unix.POLLHUP != 0
}
