//go:build !(linux || darwin || freebsd || openbsd)

package elect

import (
	"errors"
	"os/exec"
)

type programs struct{}

// Kill does nothing on this system.
func (*programs) Kill() {}

func (*term) startProgram(*exec.Cmd, string) error { return errors.ErrUnsupported }
