package main

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"veche/internal/daemon/cli"
)

// A stepLine shows the steps of work on a file, and how far each is.
type stepLine struct {
	progressLine
	current string
	next    time.Time // when the current step is shown again
}

func newStepLine(to *memberCall, file string) *stepLine {
	return &stepLine{progressLine: progressLine{to: to, name: file}}
}

// stepsOf returns a stepLine for a command that asks no member.
func stepsOf(cmd *cobra.Command, file string) *stepLine {
	return newStepLine(&memberCall{progress: cmd.ErrOrStderr(), tty: cli.IsTerminal(cmd.ErrOrStderr())}, file)
}

// countLine returns a line for texts that begin with "3 of 10". Without a terminal, short work prints nothing.
func countLine(to io.Writer, things string) *progressLine {
	return &progressLine{to: &memberCall{progress: to, tty: cli.IsTerminal(to)}, name: things, kind: things + ":", at: time.Now()}
}

// step shows how much of a step is done: a part of total, or bytes if that is 0. It may be called very often.
func (s *stepLine) step(name string, done, total int64) {
	switch {
	case name != s.current:
		s.show(name)
	case time.Now().Before(s.next):
		return
	case total > 0:
		s.show(fmt.Sprintf("%s, %.0f %%", name, 100*float64(done)/float64(total)))
	default:
		s.show(name + ", " + cli.SizeText(uint64(done)))
	}
	s.current, s.next = name, time.Now().Add(stepEvery)
}

// above returns a writer that clears the line before it writes to w.
func (s *stepLine) above(w io.Writer) io.Writer { return aboveLine{w, s} }

type aboveLine struct {
	io.Writer
	line *stepLine
}

func (a aboveLine) Write(p []byte) (int, error) {
	a.line.end()
	return a.Writer.Write(p)
}
