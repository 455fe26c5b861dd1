package electcmd

import (
	"io"
	"log/slog"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"veche/internal/daemon/config"
	"veche/internal/elect/steward"
	"veche/internal/rules/election"
)

// suitApplication applies the variables by which an application says which lines it knows.
func (e *electCall) suitApplication(fs *pflag.FlagSet) {
	if word := e.getenv(election.DeployVariable); e.stdio {
		e.TellDeploy, e.deployed = word != "", word == election.DeployPassed
		e.TellKnown = e.getenv(election.KnownVariable) != "" && !e.local
		e.TellLoss = e.getenv(election.LossVariable) != ""
		e.QuietLocks = e.getenv(election.LastingVariable) != ""
		e.TellLocks = e.getenv(election.LocksVariable) != ""
		e.TellErases = e.getenv(election.EraseVariable) != ""
	}
	switch yield := e.getenv(election.YieldVariable); {
	case !e.stdio:
	case yield == "":
		e.YieldGrace = 0
	case yield == election.YieldOwn && !fs.Changed("yield-grace"):
		e.YieldGrace = time.Duration(election.Never)
	}
}

// readListVariables applies the variables of an application that has a list of its nodes.
func (e *electCall) readListVariables() {
	if v := &e.voter; e.stdio {
		v.ListSetting = e.getenv(election.ListVariable)
		v.FloorFile, v.Release = e.getenv(election.FloorVariable), e.getenv(election.ReleaseVariable)
		e.Listed = v.ListSetting != ""
	}
}

// wantsLog reports whether the application takes the log. Whoever has chosen a format keeps standard error.
func wantsLog(fs *pflag.FlagSet, getenv func(string) string) bool {
	return getenv(election.LogVariable) == election.LogLines && !fs.Changed("log-format")
}

// newLogger returns the log, which may block, and the writer for the lines of the protocol.
func (e *electCall) newLogger(asLines bool, stdout, stderr io.Writer) (*slog.Logger, io.Writer) {
	if !e.stdio || !asLines {
		return config.NewLogger(&e.voter, stderr), stdout
	}
	e.LogLines = steward.NewLogLines(stdout)
	return e.LogLines.Logger(config.NewLogger(&e.voter, steward.AtLeftMargin(stderr))), e.LogLines
}

// lastingStderr returns the standard error that is read even after the application's end, and its file.
func lastingStderr(own io.Writer) (io.Writer, *os.File) {
	fd, err := strconv.Atoi(os.Getenv(election.StderrVariable))
	if err != nil || fd <= 2 {
		return steward.AtLeftMargin(own), os.Stderr
	}
	_ = os.Unsetenv(election.StderrVariable) // the name is valid
	syscall.CloseOnExec(fd)
	file := os.NewFile(uintptr(fd), "stderr")
	return steward.AtLeftMargin(file), file
}
