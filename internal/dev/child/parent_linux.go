package child

import (
	"os/exec"
	"syscall"
)

// dieWithParent has the kernel kill the process if the test's program crashes or times out.
func dieWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil { // otherwise the test has decided
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	}
}
