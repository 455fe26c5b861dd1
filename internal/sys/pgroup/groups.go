package pgroup

import (
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// TagVariable is in the environment of a program that a package starts for a term. Its value is unique.
const TagVariable = "VECHE_PROGRAM_TAG"

// KilledText is what the log says of programs that still ran at the end of their term,
// and KilledRemedy what it advises.
const (
	KilledText   = "programs of the job were killed, since they have outlasted its term"
	KilledRemedy = "wait for them in the job, or start them without the term"
)

// Program is a process that an application has just started, and that leads a process group.
type Program struct {
	PID int
	Tag string // its value of TagVariable; empty if it has none
	// Unheld, unless nil, is why the program is running already, on a system that could have held it.
	Unheld error
}

// ErrKilled is returned by Groups.Start after Kill.
var ErrKilled = errors.New("the programs have been killed")

// Groups starts the programs of a term in an application, each in a process group of its own. On Linux
// the kernel kills those groups when the application dies. The zero value is ready for use.
type Groups struct {
	// AlsoTie, unless nil, is called like Tie for each group, before its program runs.
	AlsoTie func(group int) (kill func(), err error)

	mu      sync.Mutex // guards: all below; held while a program is started
	starter starter
	groups  []group
	killed  bool
}

type group struct {
	id   int
	kill func()
}

// Start starts a command with a tag, and calls started before Kill can return. The caller must wait for the command.
//
// On Linux the program runs its first instruction only after started has returned, unless Program.Unheld
// says otherwise. If started returns an error, the program is killed, and Start returns that error.
func (g *Groups) Start(cmd *exec.Cmd, started func(Program) error) error {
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
	// The caller may use these attributes for another command.
	defer func(given syscall.SysProcAttr) { attr = given }(attr)
	earlier := cmd.Process
	err := g.starter.start(cmd, func(unheld error) error {
		if err := g.add(cmd.Process); err != nil {
			return err
		}
		return started(Program{cmd.Process.Pid, tag, unheld})
	})
	if err != nil && cmd.Process != earlier {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // the id is not reused before Wait
		_ = cmd.Wait()                                      // it reports the signal
	}
	if errors.Is(err, syscall.ENOENT) && cmd.Dir != "" && attr.Chroot == "" { // with attributes, Go blames the program
		if _, missing := os.Stat(cmd.Dir); missing != nil {
			return &os.PathError{Op: "chdir", Path: cmd.Dir, Err: errors.Unwrap(missing)}
		}
	}
	return err
}

// add ties the group of a child to this process.
func (g *Groups) add(child *os.Process) error {
	g.groups = slices.DeleteFunc(g.groups, group.releaseIfEmpty)
	kill, err := tieProgram(child)
	if err == nil && g.AlsoTie != nil {
		g.groups = append(g.groups, group{child.Pid, kill})
		kill, err = g.AlsoTie(child.Pid)
	}
	if err == nil {
		g.groups = append(g.groups, group{child.Pid, kill})
	}
	return err
}

// isSecret reports whether a variable gives away the secret of a cluster, or the password of its database.
func isSecret(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return slices.Contains([]string{"VECHE_SECRET", "VECHE_SECRET_FILE", "VECHE_STORE", "VECHE_WITNESS"}, name)
}

// releaseIfEmpty frees the files of a group without processes, and reports whether it has.
func (g group) releaseIfEmpty() bool {
	empty := syscall.Kill(-g.id, 0) == syscall.ESRCH
	if empty {
		g.kill()
	}
	return empty
}

// Kill sends SIGKILL to all groups, and reports whether any of them had a process.
func (g *Groups) Kill() (struck bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, group := range g.groups {
		struck = struck || syscall.Kill(-group.id, 0) == nil
		group.kill()
	}
	g.starter.close()
	g.groups, g.killed = nil, true
	return struck
}
