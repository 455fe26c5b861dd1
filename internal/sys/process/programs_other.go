//go:build !linux

package process

import (
	"os"
	"slices"
	"syscall"
	"time"

	"veche/internal/sys/pgroup"
)

// Add records the process group of a program. Review must follow.
func (p *Programs) Add(program pgroup.Program) error {
	p.pending = append(p.pending, program)
	return nil
}

// Review forgets the empty groups, before their ids can be reused. It reports whether it must be called again.
func (p *Programs) Review() bool {
	p.pending = slices.DeleteFunc(p.pending, func(program pgroup.Program) bool { return syscall.Kill(-program.PID, 0) != nil })
	return len(p.pending) > 0
}

// Kill sends SIGKILL to the groups, and reports true.
func (p *Programs) Kill(time.Duration) bool {
	for _, program := range p.pending {
		p.Struck = syscall.Kill(-program.PID, syscall.SIGKILL) == nil || p.Struck
	}
	p.pending = nil
	return true
}

// MayHaveStarted reports false if a process is certainly no program of the application.
func (*Ancestor) MayHaveStarted(pid int) bool {
	parents, _ := syscall.Getpgid(os.Getppid()) // the parent may have ended
	return pid != os.Getpid() && pid != os.Getppid() && pid != parents
}
