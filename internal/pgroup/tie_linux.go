package pgroup

import (
	"errors"
	"os"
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
