//go:build !linux

package pgroup

import "os/exec"

// starter starts programs. This system has no marks, so nothing has to precede a program's first instruction.
type starter struct{}

func (*starter) start(cmd *exec.Cmd, bind func(unheld error) error) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	return bind(nil)
}

func (*starter) close() {}
