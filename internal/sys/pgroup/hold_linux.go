package pgroup

import (
	"bytes"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"unsafe"
)

const (
	ptraceExitKill = 1 << 20 // PTRACE_O_EXITKILL
	waitForPID     = 1       // P_PID
	// stopPollNanoseconds is the pause between looks at a process that is loading its program.
	stopPollNanoseconds = 50_000
)

// starter starts programs, and holds each before its first instruction.
//
// Go runs no code of the caller between fork and exec. But the kernel stops a traced process at the end of
// its exec, so the program is traced until then. A parent-death signal kills it if this process dies meanwhile.
// That signal comes when the parent thread ends, so the starter keeps a thread until its programs are killed.
type starter struct {
	calls chan func() // for that thread; nil while there is none
}

// start starts a command, and calls bind before it runs. If it cannot be held, bind gets the reason.
// After an error, the caller must kill cmd.Process if there is one.
func (s *starter) start(cmd *exec.Cmd, bind func(unheld error) error) error {
	if lockedToThread() { // the program inherits the state of that thread, such as its namespaces
		return startHeld(cmd, bind)
	}
	if s.calls == nil {
		s.calls = make(chan func())
		go callOnOneThread(s.calls)
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	result := make(chan error)
	s.calls <- func() { result <- startHeld(cmd, bind) }
	return <-result
}

// close gives the thread back to Go.
func (s *starter) close() {
	if s.calls != nil {
		close(s.calls)
		s.calls = nil
	}
}

func callOnOneThread(calls <-chan func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for call := range calls {
		call()
	}
}

// lockedToThread reports whether the calling goroutine has locked its thread. Go tells that only in a stack trace.
func lockedToThread() bool {
	trace := make([]byte, 128)
	header, _, _ := bytes.Cut(trace[:runtime.Stack(trace, false)], []byte("\n"))
	return bytes.Contains(header, []byte("locked to thread"))
}

// startHeld is start on a locked thread, since only the thread that traces a process can release it.
func startHeld(cmd *exec.Cmd, bind func(unheld error) error) error {
	var unheld error
	traced := false
	if !cmd.SysProcAttr.Ptrace { // otherwise the caller holds it
		unheld = checkTraceable(cmd)
		traced = unheld == nil
		cmd.SysProcAttr.Ptrace = traced
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	if !traced {
		return bind(unheld)
	}
	awaitStop(cmd.Process.Pid)
	if err := bind(nil); err != nil {
		return err
	}
	if err := syscall.PtraceDetach(cmd.Process.Pid); err != syscall.ESRCH { // it may have been killed
		return os.NewSyscallError("ptrace", err)
	}
	return nil
}

// awaitStop waits until a traced child has stopped or ended. It polls, because an application that reaps
// all its children, as process 1 does, may take the report of the stop.
func awaitStop(pid int) {
	for reported := false; syscall.PtraceSetOptions(pid, ptraceExitKill) == syscall.ESRCH && !reported; {
		_ = syscall.Nanosleep(&syscall.Timespec{Nsec: stopPollNanoseconds}, nil) // a shorter pause does no harm
		var info [16]uint64                                                      // siginfo_t, which begins with the signal
		_, _, errno := syscall.Syscall6(syscall.SYS_WAITID, waitForPID, uintptr(pid), uintptr(unsafe.Pointer(&info)),
			syscall.WEXITED|syscall.WNOHANG|syscall.WNOWAIT, 0, 0)
		reported = errno != 0 || info[0] != 0
	}
}
