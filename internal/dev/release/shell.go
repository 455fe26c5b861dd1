package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// shell runs commands until one fails.
type shell struct {
	dir string
	env []string // in addition to this process's
	err error    // of the command that failed
}

// run returns the output of a command, or "" if it or an earlier one has failed.
func (s *shell) run(name string, args ...string) string {
	if s.err != nil {
		return ""
	}
	var errs bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stderr = s.dir, &errs
	cmd.Env = append(cmd.Environ(), s.env...)
	out, err := cmd.Output()
	if err != nil {
		s.err = fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, bytes.TrimSpace(errs.Bytes()))
		return ""
	}
	return string(bytes.TrimSpace(out))
}

// show is run for a long command, whose output the user sees.
func (s *shell) show(name string, args ...string) {
	if s.err != nil {
		return
	}
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, os.Stdout, os.Stderr
	cmd.Env = append(cmd.Environ(), s.env...)
	if err := cmd.Run(); err != nil {
		s.err = fmt.Errorf("%s %s: %w", name, strings.Join(args, " "), err)
	}
}
