//go:build !linux

package pgroup

import (
	"os"
	"syscall"
)

// Tie returns a function that kills a process group. On this system the end of this process does not.
func Tie(group int) (kill func(), err error) {
	return func() { _ = syscall.Kill(-group, syscall.SIGKILL) }, nil // the group may be empty
}

// tieProgram returns a function that kills the group of a child, unless the child was waited for.
func tieProgram(child *os.Process) (kill func(), err error) {
	return func() {
		if child.Signal(syscall.Signal(0)) == nil {
			_ = syscall.Kill(-child.Pid, syscall.SIGKILL) // the group may be empty
		}
	}, nil
}

// CheckTie returns nil, since on this system a tie sends an ordinary signal.
func CheckTie(int) error { return nil }
