package pgroup

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// tieProgram is Tie for the group of a child.
func tieProgram(child *os.Process) (kill func(), err error) { return Tie(child.Pid) }

// Tie makes the end of this process kill a process group, and returns a function that does so
// earlier.
//
// It holds both ends of a socket pair. The kernel closes them in some order, and signals the owner
// of the other end at the first close; the owner is the group, and the signal SIGKILL. The kernel
// refers to the group itself, so a reused id is never hit. It closes the files of a process only
// after it has freed its memory.
//
// Linux closes a thread's files in rising or falling order, so a tie on both sides of a life lane acts before that lane
// proves a death. A tie misses process 1 of a PID namespace, and another user's process unless root has made the tie.
func Tie(group int) (kill func(), err error) {
	pair, err := TieFiles(group)
	if err != nil {
		return nil, err
	}
	return func() { cut(pair) }, nil
}

func cut(pair [2]int) {
	_ = syscall.Shutdown(pair[0], syscall.SHUT_RDWR) // a child has copies of the files until its exec
	_, _ = syscall.Close(pair[0]), syscall.Close(pair[1])
}

// TieFiles returns the two files of a tie. Closing either of them kills the group.
func TieFiles(group int) (pair [2]int, err error) {
	pair, err = syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return pair, os.NewSyscallError("socketpair", err)
	}
	for _, fd := range pair {
		for _, set := range [][2]int{{syscall.F_SETOWN, -group}, {syscall.F_SETSIG, int(syscall.SIGKILL)}, {syscall.F_SETFL, syscall.O_ASYNC}} {
			if _, _, errno := syscall.Syscall(syscall.SYS_FCNTL, uintptr(fd), uintptr(set[0]), uintptr(set[1])); errno != 0 {
				err = errors.Join(err, os.NewSyscallError("fcntl", errno))
			}
		}
	}
	if err != nil {
		cut(pair)
	}
	return pair, err
}

// CheckTie returns why a tie of this process would not kill a program, or nil if no reason can be seen. The kernel
// discards that signal without an error, also where it would deliver one from kill(2).
func CheckTie(pid int) error {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // the program may have ended
	row := func(name string) []string {
		_, rest, _ := strings.Cut(string(status), "\n"+name+":")
		line, _, _ := strings.Cut(rest, "\n")
		return strings.Fields(line)
	}
	if ids := row("NSpid"); len(ids) > 1 && ids[len(ids)-1] == "1" {
		return errors.New("it is process 1 of a PID namespace, so the death of this process may not kill it in time")
	}
	own := func(user string) bool { return user == strconv.Itoa(os.Getuid()) || user == strconv.Itoa(os.Geteuid()) }
	if users := row("Uid"); len(users) > 2 && !own(users[0]) && !own(users[2]) && !isMachineRoot() { // the real and the saved one
		return errors.New("it runs as another user, so the death of this process does not kill its process group")
	}
	return nil
}

// isMachineRoot reports whether this process is root outside any user namespace. Capabilities do not count for a tie.
func isMachineRoot() bool {
	users, err := os.ReadFile("/proc/self/uid_map") // the kernel may have no user namespaces
	return os.Geteuid() == 0 && (err != nil || slices.Equal(strings.Fields(string(users)), []string{"0", "0", "4294967295"}))
}
