//go:build system || record || api

package compat

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
)

// run returns the standard output of a program. An error has the rest of its output.
func run(dir, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*timeout)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %q: %w\n%s", program, args, err, &stderr)
	}
	return string(out), err
}
