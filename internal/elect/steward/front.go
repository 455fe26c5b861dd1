package steward

import (
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"veche/internal/daemon/cli"
	"veche/internal/sys/process"
)

// frontVariable tells a steward that file 3 is the pipe from its front. Its value is the enclosure.
const frontVariable = "VECHE_ELECT_FRONT"

// FromFront is what a steward gets from its front.
type FromFront struct {
	pipe      *os.File
	enclosure process.Enclosure
}

// Front returns what the front has passed on if this process is a steward below one, and otherwise nil.
// It must be called once, before any child is started.
func Front() *FromFront {
	text := os.Getenv(frontVariable)
	if text == "" {
		return nil
	}
	enclosure, ok := process.ParseEnclosure(text)
	if !ok { // the program was replaced after the front had started
		enclosure = process.NewEnclosure()
	}
	_ = os.Unsetenv(frontVariable) // the command may call veche elect itself
	syscall.CloseOnExec(3)
	return &FromFront{os.NewFile(3, "front"), enclosure}
}

// RunFront starts this command line again as a steward, and returns its exit code as a *cli.Error.
// The steward gets further variables, which it must remove.
// If either process is killed, the other kills the command's descendants; if both are, the steward's watchdog does.
func RunFront(election string, variables []string) error {
	signals := make(chan os.Signal, 16)
	for _, sig := range []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH} {
		if sig != syscall.SIGHUP || !signal.Ignored(sig) { // as under nohup
			signal.Notify(signals, sig)
		}
	}
	enclosure := process.NewEnclosure()
	family, steward, pipe, err := startSteward(append(slices.Clip(variables), frontVariable+"="+enclosure.String()))
	if err != nil {
		return cli.Usagef("the steward cannot be started: %v", err)
	}
	defer pipe.Close()
	for {
		select {
		case sig := <-signals:
			_, _ = pipe.Write([]byte{byte(sig.(syscall.Signal))}) // it fails if the steward has ended
		case <-steward.Done:
			var foreign []int
			if family.HasChildren() {
				enclosure.Sweep() // first, since the watchdog is among them, and this process may be killed next
				foreign = family.Sweep()
			}
			switch {
			case steward.Status.Signaled() && len(foreign) > 0:
				return &cli.Error{Code: ExitLost, Text: fmt.Sprintf("the steward of the election %q has ended (%v), but the processes %v of the command "+
					"belong to another user, and still run", election, steward.Status.Signal(), foreign)}
			case steward.Status.Signaled():
				return &cli.Error{Code: ExitLost, Text: fmt.Sprintf("the steward of the election %q has ended (%v), and the command with it; "+
					"the kernel does that to a steward that is paused until its lease runs out, or that exceeds its container's memory%s",
					election, steward.Status.Signal(), throttlingSoFar())}
			case steward.ExitCode() != 0:
				return &cli.Error{Code: steward.ExitCode()}
			}
			return nil
		}
	}
}

func startSteward(variables []string) (family *process.Family, steward *process.Child, pipe *os.File, err error) {
	program, err := os.Executable()
	if err != nil {
		return nil, nil, nil, err
	}
	if family, err = process.NewFamily(); err != nil {
		return nil, nil, nil, err
	}
	r, pipe, err := os.Pipe()
	if err != nil {
		return nil, nil, nil, err
	}
	defer r.Close()
	steward, err = family.Start(process.Start{
		Path: program, Args: os.Args, Env: append(os.Environ(), variables...),
		Files: []*os.File{os.Stdin, os.Stdout, os.Stderr, r}, Session: true,
	})
	return family, steward, pipe, err
}

// onTerminal reports whether a standard file is a terminal.
func onTerminal() bool {
	return slices.ContainsFunc([]*os.File{os.Stdin, os.Stdout, os.Stderr}, func(f *os.File) bool { return cli.IsTerminal(f) })
}
