//go:build !(linux || darwin || freebsd || openbsd)

package veche

import (
	"errors"
	"os/exec"
	"time"
)

type termPrograms struct{}

func (*termPrograms) prepare(*Node, uint64) {}

func (*termPrograms) start(*exec.Cmd) error { return errors.ErrUnsupported }

func (*termPrograms) kill(time.Duration) bool { return true }
