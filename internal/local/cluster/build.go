package cluster

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
)

// Build builds veche from this module's source, and returns the program's file, which is in
// dir. The flags are those of go build.
func Build(dir string, flags ...string) (program string, err error) {
	program = filepath.Join(dir, "veche")
	args := slices.Concat([]string{"build", "-buildvcs=false", "-o", program}, flags, []string{"veche/cmd/veche"})
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build veche: %w\n%s", err, out)
	}
	return program, nil
}
