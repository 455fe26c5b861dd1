//go:build linux || darwin || freebsd || openbsd

package elect

import (
	"os/exec"
	"strconv"

	"veche/internal/pgroup"
)

// programs are those that Term.Start has started. They have a lock of their own.
type programs struct{ pgroup.Groups }

func (t *term) startProgram(cmd *exec.Cmd) error {
	err := t.programs.Start(cmd, func(p pgroup.Program) error {
		t.link.send("program", t.held.Election, strconv.FormatInt(t.held.Token, 10), strconv.Itoa(p.PID), p.Tag)
		return nil
	})
	if err == pgroup.ErrKilled {
		return ErrDeposed
	}
	return err
}
