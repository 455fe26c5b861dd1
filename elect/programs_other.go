//go:build !(linux || darwin || freebsd || openbsd)

package elect

import (
	"errors"
	"os/exec"
)

type programs struct{}

func (*programs) kill(*term) {}

func killOffspring() {}

func (*term) startProgram(*exec.Cmd, string) error { return errors.ErrUnsupported }
