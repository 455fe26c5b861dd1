package electcmd

import (
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"veche/internal/daemon/cli"
	"veche/internal/rules/stopping"
)

// stopSignals are those at which programs are known to shut down.
var stopSignals = []string{"TERM", "INT", "QUIT", "HUP", "USR1", "USR2", "WINCH"}

const stopTimeoutMax = 24 * time.Hour

// declareStop declares the flags that say how the command is stopped.
func (e *electCall) declareStop(fs *pflag.FlagSet) {
	fs.String("stop-signal", "TERM", "signal that tells the command to end, after SIGTERM, a yield or a lost term: "+
		strings.Join(stopSignals, ", "))
	fs.DurationVar(&e.command.StopTimeout, "stop-timeout", time.Duration(stopping.DefaultTimeout),
		"for how long the command's programs may outlast it after a stop or a run; they are killed 1s later")
	fs.StringVar((*string)(&e.command.StopWhom), "stop-whom", string(stopping.Auto), "who gets --stop-signal first: "+
		"command, all (but daemons), or auto, which adds the children of a shell or of a program without a handler")
}

func (e *electCall) checkStop(fs *pflag.FlagSet) error {
	c, given := &e.command, fs.Lookup("stop-signal").Value.String()
	name := strings.ToUpper(given)
	if number, err := strconv.Atoi(given); err == nil { // as in a Dockerfile's STOPSIGNAL
		name = unix.SignalName(syscall.Signal(number))
	}
	name = strings.TrimPrefix(name, "SIG")
	switch c.StopSignal = unix.SignalNum("SIG" + name); {
	case !slices.Contains(stopSignals, name):
		return cli.Usagef("--stop-signal is %q; it must be one of %s", given, strings.Join(stopSignals, ", "))
	case c.StopTimeout < 0 || c.StopTimeout > stopTimeoutMax:
		return cli.Usagef("--stop-timeout is %v; it must be from 0s to 24h", c.StopTimeout)
	case !slices.Contains([]stopping.Whom{stopping.Auto, stopping.Command, stopping.All}, c.StopWhom):
		return cli.Usagef("--stop-whom is %q; it must be auto, command or all", c.StopWhom)
	}
	return nil
}
