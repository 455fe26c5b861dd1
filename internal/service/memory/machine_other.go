//go:build !darwin

package memory

import (
	"fmt"
	"io/fs"
	"strings"

	"veche/internal/sys/cgroupfs"
)

// machineBytes returns the memory of the machine, or 0 if that is not known. root is the file
// system. Unlike the system call, the file has the size of an LXC container.
func machineBytes(root fs.FS) (int64, error) {
	text, err := cgroupfs.ReadFile(root, "proc/meminfo")
	_, line, _ := strings.Cut(text, "MemTotal:")
	var kB int64
	_, _ = fmt.Sscan(line, &kB)
	return kB << 10, err
}
