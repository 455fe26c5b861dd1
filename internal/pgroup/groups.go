package pgroup

import (
	"crypto/rand"
	"errors"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// TagVariable is in the environment of a program that a package starts for a term. Its value is unique.
const TagVariable = "VECHE_PROGRAM_TAG"

// Program is a process that an application has just started, and that leads a process group.
type Program struct {
	PID int
	Tag string // its value of TagVariable; empty if it has none
}

// ErrKilled is returned by Groups.Start after Kill.
var ErrKilled = errors.New("the programs have been killed")

// Groups starts the programs of a term in an application, each in a process group of its own. On Linux
// the kernel kills those groups when the application dies. The zero value is ready for use.
type Groups struct {
	mu     sync.Mutex // guards: groups, killed; held while a program is started
	groups []group
	killed bool
}

type group struct {
	id   int
	kill func()
}

// Start starts a command with a tag, and calls started before Kill can return. The caller must wait for the command.
func (g *Groups) Start(cmd *exec.Cmd, started func(Program)) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.killed {
		return ErrKilled
	}
	var attr syscall.SysProcAttr
	if cmd.SysProcAttr != nil {
		attr = *cmd.SysProcAttr
	}
	attr.Setpgid, attr.Pgid = !attr.Setsid, 0
	tag, env := rand.Text(), cmd.Environ()
	if cmd.Env == nil {
		env = slices.DeleteFunc(env, isSecret)
	}
	cmd.SysProcAttr, cmd.Env = &attr, append(env, TagVariable+"="+tag)
	if err := cmd.Start(); err != nil {
		return err
	}
	id := cmd.Process.Pid
	kill, err := tieProgram(cmd.Process)
	if err != nil {
		_ = syscall.Kill(-id, syscall.SIGKILL) // the id is not reused before Wait
		_ = cmd.Wait()                         // it reports the signal
		return err
	}
	started(Program{id, tag})
	g.groups = append(slices.DeleteFunc(g.groups, group.releaseIfEmpty), group{id, kill})
	return nil
}

// isSecret reports whether a variable gives away the secret of a cluster.
func isSecret(variable string) bool {
	return strings.HasPrefix(variable, "VECHE_SECRET=") || strings.HasPrefix(variable, "VECHE_SECRET_FILE=")
}

// releaseIfEmpty frees the files of a group without processes, and reports whether it has.
func (g group) releaseIfEmpty() bool {
	empty := syscall.Kill(-g.id, 0) == syscall.ESRCH
	if empty {
		g.kill()
	}
	return empty
}

// Kill sends SIGKILL to all groups.
func (g *Groups) Kill() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, group := range g.groups {
		group.kill()
	}
	g.groups, g.killed = nil, true
}
