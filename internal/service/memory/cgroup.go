package memory

import (
	"cmp"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"veche/internal/sys/cgroupfs"
)

// unlimited is below the number with which version 1 of control groups says that there is no limit.
const unlimited = 1 << 50

// groupMounts returns the mounts with the control groups that limit memory. root is the file system.
func groupMounts(root fs.FS) []cgroupfs.Mount { return cgroupfs.Mounts(root, "memory") }

// groupLimit returns the smallest limit of the process's control group and those around it, of
// version 2 or 1; 0 if there is none.
func groupLimit(root fs.FS, mounts []cgroupfs.Mount) (least int64, failed error) {
	groups, failed := cgroupfs.Own(root)
	for _, m := range mounts {
		names := []string{"memory.max", "memory.high"} // beyond the second, a process all but stops
		if m.Controller != "" {
			names = []string{"memory.limit_in_bytes"}
		}
		for _, dir := range groups.Dirs(m) {
			for _, name := range names {
				text, err := cgroupfs.ReadFile(root, path.Join(dir, name))
				failed = cmp.Or(failed, err)
				n, bad := strconv.ParseInt(strings.TrimSpace(text), 10, 64) // "max" is none
				if bad == nil && n > 0 && n < unlimited && (least == 0 || n < least) {
					least = n
				}
			}
		}
	}
	return least, failed
}
