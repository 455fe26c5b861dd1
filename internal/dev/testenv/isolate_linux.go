package testenv

import (
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// isolateProcess resets what child processes inherit besides variables. If signals are ignored or
// blocked, as under nohup, it runs the tests in a copy of this process and does not return.
func isolateProcess() {
	unix.Umask(0o022)
	if ignored := signals("SigIgn"); len(ignored)+len(signals("SigBlk")) > 0 {
		os.Exit(runCopy(ignored))
	}
}

// signals returns a set of standard signals from the kernel's status of this thread.
func signals(field string) (set []os.Signal) {
	status, err := os.ReadFile("/proc/thread-self/status")
	must(err)
	mask, err := strconv.ParseUint(string(regexp.MustCompile(field + `:\s*\w*(\w{8})\n`).FindSubmatch(status)[1]), 16, 32)
	must(err)
	for s := syscall.Signal(1); s < 32; s++ {
		if mask&(1<<(s-1)) != 0 {
			set = append(set, s)
		}
	}
	return set
}

// runCopy runs this program again with default signals, and returns its exit code. The copy has
// its own process group, so a hangup that the caller has chosen to ignore does not reach the tests.
// The other signals that end a process are forwarded to that group.
func runCopy(ignored []os.Signal) int {
	runtime.LockOSThread() // the copy inherits this thread's mask, and dies with this thread
	must(unix.PthreadSigmask(unix.SIG_SETMASK, &unix.Sigset_t{}, nil))
	caught := make(chan os.Signal, 8)
	// A signal that has a handler here has its default action after exec.
	signal.Notify(caught, append([]os.Signal{unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM}, ignored...)...)
	self, err := os.Executable()
	must(err)
	cmd := &exec.Cmd{Path: self, Args: os.Args, Stdout: os.Stdout, Stderr: os.Stderr,
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true, Pdeathsig: unix.SIGKILL}}
	must(cmd.Start())
	go func() {
		for s := range caught {
			if !slices.Contains(ignored, s) {
				_ = unix.Kill(-cmd.Process.Pid, s.(syscall.Signal)) // the copy may have ended
			}
		}
	}()
	if err := cmd.Wait(); !cmd.ProcessState.Exited() {
		must(err)
	}
	return cmd.ProcessState.ExitCode()
}
