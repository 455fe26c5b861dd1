package memory

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

// machineBytes returns the memory of the machine, or 0 if that is not known.
func machineBytes(fs.FS) (int64, error) {
	n, _ := unix.SysctlUint64("hw.memsize") // 0 after an error
	return int64(n), nil
}
